package raftfsm

import (
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/internal/sys/striped"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/rule"
)

// partitions divides a group's records by their rules, and counts them. It is the cache's [lru.Classifier]. Partition 0 has the
// keys without a rule, and the attached records. The pages of a collection count where its root does.
//
// All of this follows from the settings and the records, so neither snapshots nor digests have it. Unclassified records count
// nowhere. See docs/decisions/0095-eviction-rules.md.
type partitions struct {
	list    []partition
	matcher *rulematch.Matcher
	// ruled says that there are rules, or a policy of the feature level MemoryRules. Without them, entries must do exactly what
	// they did before that level.
	ruled            bool
	anyLFU           bool
	anyVolatileFirst bool

	evictable     int64 // bytes, without events
	volatile      int64 // the sum of size.volatile
	acceptedLocks int64 // bytes of the locks of Redis clients under policies that accept any lock
	pages         map[collectionID]pageSum
	generation    uint32 // from 1; it rises when all records become unclassified
	revision      uint64 // it rises with each change of the settings
}

type partition struct {
	prefix        string
	database      int // of the prefix
	policy        rule.Policy
	quota         int64 // this group's share; 0 is none
	inherits      bool  // the cluster's policy
	volatileFirst bool  // see [room.volatileVictim]
	// Records with stamps up to lastFlushed do not count for size. It is 0 in partition 0, and without the switch Tenants.
	lastFlushed uint64
	size
	*traffic
}

// size counts the keys of clients.
type size struct {
	keys, bytes int64
	kept        int64 // the part of bytes that cannot be evicted
	volatile    int64 // the part of bytes that can be evicted, and has a deadline
}

// traffic is counted by this replica alone.
type traffic struct {
	hits, misses striped.Counter
	evicted      atomic.Uint64
}

type collectionID struct{ slot, id uint64 }

// pageSum is the bytes of a collection's pages. They count for a partition only if the generation is the current one.
type pageSum struct {
	bytes      int64
	stamp      uint64 // that the root had when it was counted. It tells whether the collection is flushed
	generation uint32
	partition  uint16
	evictable  bool
	expires    bool
}

// configure applies valid settings. It reports whether all records must be classified again.
func (p *partitions) configure(settings op.GroupSettings) (again bool) {
	rules, _, _ := settings.Rules.Decode() // its reader has checked it
	quotas := settings.Rules.Quotas()
	cluster, old := rule.Policy(settings.Eviction), p.list
	p.list = []partition{{policy: cluster, inherits: true, traffic: new(traffic)}}
	for i, r := range rules {
		p.list = append(p.list, partition{prefix: r.Prefix, policy: r.Policy(cluster), quota: quotas[i], inherits: r.Evict == "", traffic: new(traffic)})
	}
	p.revision++
	for i := range p.list {
		p.list[i].database, _ = database.Split([]byte(p.list[i].prefix))
		p.list[i].volatileFirst = settings.SafeEviction && p.list[i].policy.WithLFU(false) == rule.StringsLRU
	}
	p.anyVolatileFirst = slices.ContainsFunc(p.list, func(x partition) bool { return x.volatileFirst })
	p.matcher, p.ruled = rulematch.New(rules), len(rules) > 0 || cluster > rule.StringsLFU
	p.anyLFU = slices.ContainsFunc(p.list, func(x partition) bool { return x.policy.LFU() })
	p.keepTraffic(old)
	if !slices.EqualFunc(old, p.list, func(a, b partition) bool {
		return a.prefix == b.prefix && a.policy.WithLFU(false) == b.policy.WithLFU(false) && a.volatileFirst == b.volatileFirst
	}) {
		return true
	}
	for i := range old {
		p.list[i].size = old[i].size
	}
	return false
}

// forgetRecords is called when all records become unclassified.
func (p *partitions) forgetRecords() {
	p.generation++
	p.evictable = 0
	p.volatile = 0
	p.acceptedLocks = 0
	for i := range p.list {
		p.list[i].size = size{}
	}
}

// flush empties the rules of some databases, whose records have stamps up to the given one. The other rules keep their counts.
func (p *partitions) flush(databases database.Set, stamp uint64) {
	for i := 1; i < len(p.list); i++ {
		if databases.Has(p.list[i].database) {
			p.list[i].size = size{}
			p.list[i].lastFlushed = stamp
		}
	}
}

// setFlushed takes the stamps of earlier flushes. Their records must not be in the size of any rule.
func (p *partitions) setFlushed(mark *flushMark) {
	for i := 1; i < len(p.list); i++ {
		p.list[i].lastFlushed = mark.Stamps[p.list[i].database]
	}
}

func (p *partitions) hasQuota() bool {
	return slices.ContainsFunc(p.list, func(x partition) bool { return x.quota != 0 })
}

// keepTraffic takes over the counters of the rules that remain.
func (p *partitions) keepTraffic(old []partition) {
	for i := range old {
		if i == 0 {
			p.list[0].traffic = old[0].traffic
		} else if now := p.of([]byte(old[i].prefix)); now != 0 && p.list[now].prefix == old[i].prefix {
			p.list[now].traffic = old[i].traffic
		}
	}
}

// of returns the partition of any record's key.
func (p *partitions) of(key []byte) int {
	if len(p.list) == 1 || op.KindOf(key) != op.ValueKind {
		return 0
	}
	return p.matcher.Match(key) - rulematch.None
}

func (p *partitions) policyOf(key []byte) rule.Policy { return p.list[p.of(key)].policy }

func (p *partitions) SeparatesVolatile(partition int) bool { return p.list[partition].volatileFirst }

func (p *partitions) Partitions() int { return len(p.list) }

func (p *partitions) Revision() uint64 { return p.revision }

func (p *partitions) Classify(key []byte, kind uint8, protected, expires bool) (partition int, evictable bool) {
	if !p.ruled {
		return 0, !protected
	}
	partition = p.of(key)
	collection := kind == uint8(op.TreeKind) && protected        // without protection, it is the root of a string in pages
	if protected && !collection || kind == uint8(op.MediaKind) { // a media type goes with its value
		return partition, false
	}
	return partition, p.list[partition].policy.Evicts(collection, expires)
}

func (p *partitions) Policy(partition int) lru.Policy {
	switch policy := p.list[partition].policy; {
	case policy.LFU():
		return lru.S3FIFO
	case policy == rule.VolatileTTL:
		return lru.TTL
	default:
		return lru.LRU
	}
}

// lfu reports whether S3-FIFO evicts the key.
func (p *partitions) lfu(key []byte) bool { return p.anyLFU && p.list[p.of(key)].policy.LFU() }

// add counts a record. The sign is 1 for a new record and -1 for a removed one. It returns whose bytes have changed by how much.
func (p *partitions) add(slot uint16, key []byte, it *lru.Item, unclassified lru.Stamps, sign int64) (partition int, grown int64) {
	grown = sign * lru.Cost(len(key), len(it.Value))
	if it.Kind == uint8(op.PageKind) && it.Protected {
		return p.addPage(collectionID{uint64(slot), op.PageOwner(key)}, grown), grown
	}
	counts := !unclassified.Has(it.Stamp) && it.Kind != lru.EventKind
	partition, evictable := p.Classify(key, it.Kind, it.Protected, it.Deadline != 0)
	if id, paged := pagesOf(slot, it); paged {
		sum := pageSum{bytes: p.pages[id].bytes}
		if counts && sign > 0 {
			sum.generation, sum.partition, sum.evictable = p.generation, uint16(partition), evictable
			sum.expires = it.Deadline != 0
			sum.stamp = it.Stamp
		}
		p.setPages(id, sum)
		grown += sign * sum.bytes
	}
	switch {
	case counts && it.Kind <= lru.OwnKinds:
		if it.Stamp > p.list[partition].lastFlushed {
			p.list[partition].keys += sign
		}
		p.grow(partition, it.Stamp, evictable, it.Deadline != 0, grown)
		if isClientLock(it) && acceptsAnyLock(p.list[partition].policy) {
			p.acceptedLocks += grown
		}
		return partition, grown
	case counts && evictable:
		p.evictable += grown
	}
	return 0, 0
}

// resize counts the growth of a client's classified record, or of a page. It returns the partition.
func (p *partitions) resize(r *lru.Ref, grown int64) (partition int) {
	if r.Kind == uint8(op.PageKind) {
		return p.addPage(collectionID{uint64(r.Slot), op.PageOwner(r.Key)}, grown)
	}
	partition, evictable := p.Classify(r.Key, r.Kind, r.Protected, r.Deadline != 0)
	p.grow(partition, r.Stamp, evictable, r.Deadline != 0, grown)
	return partition
}

func (p *partitions) addPage(id collectionID, grown int64) (partition int) {
	sum := p.pages[id]
	sum.bytes += grown
	p.setPages(id, sum)
	if sum.generation != p.generation {
		return 0
	}
	p.grow(int(sum.partition), sum.stamp, sum.evictable, sum.expires, grown)
	return int(sum.partition)
}

func (p *partitions) setPages(id collectionID, sum pageSum) {
	if sum == (pageSum{}) {
		delete(p.pages, id)
	} else {
		p.pages[id] = sum
	}
}

// grow counts bytes of a key with a stamp.
func (p *partitions) grow(partition int, stamp uint64, evictable, expires bool, by int64) {
	x := &p.list[partition]
	forRule := by
	if stamp <= x.lastFlushed {
		forRule = 0
	}
	x.bytes += forRule
	if evictable {
		p.evictable += by
	} else {
		x.kept += forRule
	}
	if evictable && expires {
		p.volatile += by
		x.volatile += forRule
	}
}

func pagesOf(slot uint16, it *lru.Item) (_ collectionID, paged bool) {
	if it.Kind != uint8(op.TreeKind) {
		return collectionID{}, false
	}
	id, paged := op.PagedID(it.Value)
	return collectionID{uint64(slot), id}, paged
}

// sizeOf returns the logical bytes of a record, with all pages.
func (p *partitions) sizeOf(r *lru.Ref) int64 {
	size := lru.Cost(len(r.Key), len(r.Value))
	if id, paged := pagesOf(r.Slot, &r.Item); paged {
		size += p.pages[id].bytes
	}
	return size
}

func (p *partitions) statuses() []rule.Status {
	all := make([]rule.Status, len(p.list))
	for i, x := range p.list {
		all[i] = rule.Status{
			Rule:    rule.Rule{Prefix: x.prefix, Evict: x.policy.String(), MaxBytes: x.quota},
			Usage:   rule.Usage{Keys: x.keys, Bytes: x.bytes, Hits: uint64(x.hits.Load()), Misses: uint64(x.misses.Load()), Evicted: x.evicted.Load()},
			Default: i == 0,
		}
	}
	return all
}
