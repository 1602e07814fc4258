package eviction

import (
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/striped"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/rule"
)

// Partitions divides a group's records by their rules, and counts them. It is the cache's [lru.Classifier]. Partition 0 has the
// keys without a rule, and the attached records. The pages of a collection count where its root does.
//
// All of this follows from the settings and the records, so neither snapshots nor digests have it. Unclassified records count
// nowhere. See docs/decisions/0095-eviction-rules.md.
type Partitions struct {
	list    []Partition
	matcher *rulematch.Matcher
	// ruled says that there are rules, or a policy of the feature level MemoryRules. Without them, entries must do exactly what
	// they did before that level.
	ruled            bool
	anyLFU           bool
	anyVolatileFirst bool

	evictable     int64 // bytes, without events
	volatile      int64 // the sum of size.volatile
	yieldingLocks int64 // bytes of the locks of Redis clients under the policies of yieldsShare
	pages         map[collectionID]pageSum
	generation    uint32 // from 1; it rises when all records become unclassified
	revision      uint64 // it rises with each change of the settings
	mostPageBytes int64  // that a collection has had, since there was none
	clock         useClock
	large         *largeKeys
}

// Partition has the keys of one rule. Only this package changes its size.
type Partition struct {
	prefix        string
	database      int // of the prefix
	policy        rule.Policy
	Quota         int64 // this group's share; 0 is none
	Inherits      bool  // the cluster's policy
	volatileFirst bool  // see [Selector.volatileVictim]
	// Records with stamps up to lastFlushed do not count for size. It is 0 in partition 0, and without the switch Tenants.
	lastFlushed uint64
	size
	*Traffic
}

// size counts the keys of clients.
type size struct {
	keys, Bytes int64
	Unevictable int64 // the part of bytes that cannot be evicted
	volatile    int64 // the part of bytes that can be evicted, and has a deadline
	saved       int64 // by compression

	// The bytes that can be evicted are in one of these.
	dated   recency.Tracker
	undated int64
}

// Traffic is counted by this replica alone.
type Traffic struct {
	Hits, Misses striped.Counter
	Evicted      atomic.Uint64
	Expired      atomic.Uint64
}

type collectionID struct{ slot, id uint64 }

// pageSum is the bytes of a collection's pages. They count for a partition only if the generation is the current one.
type pageSum struct {
	bytes      int64
	stamp      uint64 // that the root has had. It tells whether the collection is flushed, and the period of its last use
	generation uint32
	partition  uint16
	evictable  bool
	expires    bool
}

// NewPartitions returns counts without records. They need a call of Configure.
func NewPartitions() Partitions {
	return Partitions{pages: map[collectionID]pageSum{}, large: new(largeKeys)}
}

// Configure applies valid settings. It reports whether all records must be classified again.
func (p *Partitions) Configure(settings op.GroupSettings) (again bool) {
	rules, _, _ := settings.Rules.Decode() // its reader has checked it
	quotas := settings.Rules.Quotas()
	cluster, old := rule.Policy(settings.Eviction), p.list
	p.list = []Partition{{policy: cluster, Inherits: true, Traffic: new(Traffic)}}
	for i, r := range rules {
		p.list = append(p.list, Partition{prefix: r.Prefix, policy: r.Policy(cluster), Quota: quotas[i], Inherits: r.Evict == "", Traffic: new(Traffic)})
	}
	p.revision++
	for i := range p.list {
		p.list[i].database, _ = database.Split([]byte(p.list[i].prefix))
		p.list[i].volatileFirst = BehaviorOf(&settings).evictsVolatileFirst() && p.list[i].policy.WithLFU(false) == rule.StringsLRU
	}
	p.anyVolatileFirst = slices.ContainsFunc(p.list, func(x Partition) bool { return x.volatileFirst })
	p.matcher, p.ruled = rulematch.New(rules), len(rules) > 0 || cluster > rule.StringsLFU
	p.anyLFU = slices.ContainsFunc(p.list, func(x Partition) bool { return x.policy.LFU() })
	p.keepTraffic(old)
	if !slices.EqualFunc(old, p.list, func(a, b Partition) bool {
		return a.prefix == b.prefix && a.policy.WithLFU(false) == b.policy.WithLFU(false) && a.volatileFirst == b.volatileFirst
	}) {
		return true
	}
	for i := range old {
		p.list[i].size = old[i].size
	}
	return false
}

// Reclassify makes all records unclassified.
func (p *Partitions) Reclassify(cache *lru.Cache) {
	p.generation++
	p.evictable = 0
	p.volatile = 0
	p.yieldingLocks = 0
	for i := range p.list {
		p.list[i].size = size{}
	}
	p.clock.restart(cache.Stamp())
	cache.Reclassify(p)
}

// classifiedTogether is how many records take about as long to classify as one takes to remove.
const classifiedTogether = 8

// ClassifySome classifies the oldest unclassified records. It reports whether there were any.
func (p *Partitions) ClassifySome(cache *lru.Cache) bool {
	for i := range classifiedTogether {
		r, ok := cache.ClassifyNext()
		if !ok {
			return i > 0
		}
		p.Add(r.Slot, r.Key, &r.Item, lru.Stamps{}, 1)
	}
	return true
}

// Flush empties the rules of some databases, whose records have stamps up to the given one. The other rules keep their counts.
func (p *Partitions) Flush(databases database.Set, stamp uint64) {
	for i := 1; i < len(p.list); i++ {
		if databases.Has(p.list[i].database) {
			p.list[i].size = size{}
			p.list[i].lastFlushed = stamp
		}
	}
}

// SetFlushed takes the stamps of earlier flushes. Their records must not be in the size of any rule.
func (p *Partitions) SetFlushed(byDatabase []uint64) {
	for i := 1; i < len(p.list); i++ {
		p.list[i].lastFlushed = byDatabase[p.list[i].database]
	}
}

func (p *Partitions) HasQuota() bool {
	return slices.ContainsFunc(p.list, func(x Partition) bool { return x.Quota != 0 })
}

// KeepTraffic takes over the counters of the rules that remain.
func (p *Partitions) KeepTraffic(old *Partitions) { p.keepTraffic(old.list) }

func (p *Partitions) keepTraffic(old []Partition) {
	for i := range old {
		if i == 0 {
			p.list[0].Traffic = old[0].Traffic
		} else if now := p.Of([]byte(old[i].prefix)); now != 0 && p.list[now].prefix == old[i].prefix {
			p.list[now].Traffic = old[i].Traffic
		}
	}
}

// Of returns the partition of any record's key.
func (p *Partitions) Of(key []byte) int {
	if len(p.list) == 1 || op.KindOf(key) != op.ValueKind {
		return 0
	}
	return p.matcher.Match(key) - rulematch.None
}

// At returns a partition by its number. The result is valid until the next Configure.
func (p *Partitions) At(partition int) *Partition { return &p.list[partition] }

// Ruled reports whether there are rules, or a policy of the feature level MemoryRules.
func (p *Partitions) Ruled() bool { return p.ruled }

// Evictable returns the bytes that the policies may evict, without events.
func (p *Partitions) Evictable() int64 { return p.evictable }

// PageBytes returns the logical bytes of a collection's pages.
func (p *Partitions) PageBytes(slot uint16, id uint64) int64 {
	return p.pages[collectionID{uint64(slot), id}].bytes
}

// OverQuota reports whether the partition has something to evict for its quota.
func (x *Partition) OverQuota() bool { return x.Quota != 0 && x.Bytes > max(x.Unevictable, x.Quota) }

// NextOverQuota returns the first such partition from one on, or the number of partitions.
func (p *Partitions) NextOverQuota(partition int) int {
	for partition < len(p.list) && !p.list[partition].OverQuota() {
		partition++
	}
	return partition
}

func (p *Partitions) PolicyOf(key []byte) rule.Policy { return p.list[p.Of(key)].policy }

func (p *Partitions) SeparatesVolatile(partition int) bool { return p.list[partition].volatileFirst }

func (p *Partitions) Partitions() int { return len(p.list) }

func (p *Partitions) Revision() uint64 { return p.revision }

func (p *Partitions) Classify(key []byte, kind uint8, protected, expires bool) (partition int, evictable bool) {
	if !p.ruled {
		return 0, !protected
	}
	partition = p.Of(key)
	collection := kind == uint8(op.TreeKind) && protected        // without protection, it is the root of a string in pages
	if protected && !collection || kind == uint8(op.MediaKind) { // a media type goes with its value
		return partition, false
	}
	return partition, p.list[partition].policy.Evicts(collection, expires)
}

func (p *Partitions) Policy(partition int) lru.Policy {
	switch policy := p.list[partition].policy; {
	case policy.LFU():
		return lru.S3FIFO
	case policy == rule.VolatileTTL:
		return lru.TTL
	default:
		return lru.LRU
	}
}

// LFU reports whether S3-FIFO evicts the key.
func (p *Partitions) LFU(key []byte) bool { return p.anyLFU && p.list[p.Of(key)].policy.LFU() }

// Add counts a record. The sign is 1 for a new record and -1 for a removed one. It returns whose bytes have changed by how much.
func (p *Partitions) Add(slot uint16, key []byte, it *lru.Item, unclassified lru.Stamps, sign int64) (partition int, grown int64) {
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
			p.list[partition].saved += sign * savedBytes(it)
		}
		p.grow(partition, it.Stamp, evictable, it.Deadline != 0, grown)
		if IsLock(it) && yieldsShare(p.list[partition].policy) {
			p.yieldingLocks += grown
		}
		return partition, grown
	case counts && evictable:
		p.evictable += grown
	}
	return 0, 0
}

func savedBytes(it *lru.Item) int64 {
	if !it.Compressed {
		return 0
	}
	return int64(compressed.Length(it.Value) - len(it.Value))
}

// Resize counts the growth of a client's classified record that is not compressed, or of a page. It returns the partition.
func (p *Partitions) Resize(r *lru.Ref, grown int64) (partition int) {
	if r.Kind == uint8(op.PageKind) {
		return p.addPage(collectionID{uint64(r.Slot), op.PageOwner(r.Key)}, grown)
	}
	partition, evictable := p.Classify(r.Key, r.Kind, r.Protected, r.Deadline != 0)
	p.grow(partition, r.Stamp, evictable, r.Deadline != 0, grown)
	return partition
}

func (p *Partitions) addPage(id collectionID, grown int64) (partition int) {
	sum := p.pages[id]
	sum.bytes += grown
	p.setPages(id, sum)
	if sum.generation != p.generation {
		return 0
	}
	p.grow(int(sum.partition), sum.stamp, sum.evictable, sum.expires, grown)
	return int(sum.partition)
}

func (p *Partitions) setPages(id collectionID, sum pageSum) {
	if sum == (pageSum{}) {
		delete(p.pages, id)
	} else {
		p.pages[id] = sum
	}
	p.mostPageBytes = max(p.mostPageBytes, sum.bytes)
	if len(p.pages) == 0 {
		p.mostPageBytes = 0
	}
}

// grow counts bytes of a key with a stamp.
func (p *Partitions) grow(partition int, stamp uint64, evictable, expires bool, by int64) {
	x := &p.list[partition]
	forRule := by
	if stamp <= x.lastFlushed {
		forRule = 0
	}
	x.Bytes += forRule
	if evictable {
		p.evictable += by
		p.countUse(&x.size, stamp, forRule)
	} else {
		x.Unevictable += forRule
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

// SizeOf returns the logical bytes of a record, with all pages.
func (p *Partitions) SizeOf(r *lru.Ref) int64 {
	size := lru.Cost(len(r.Key), len(r.Value))
	if id, paged := pagesOf(r.Slot, &r.Item); paged {
		size += p.pages[id].bytes
	}
	return size
}

func (p *Partitions) Statuses() []rule.Status {
	all := make([]rule.Status, len(p.list))
	for i, x := range p.list {
		all[i] = rule.Status{
			Rule:    rule.Rule{Prefix: x.prefix, Evict: x.policy.String(), MaxBytes: x.Quota},
			Usage:   rule.Usage{Keys: x.keys, Bytes: x.Bytes, Saved: x.saved, Hits: uint64(x.Hits.Load()), Misses: uint64(x.Misses.Load()), Evicted: x.Evicted.Load()},
			Default: i == 0,
		}
	}
	return all
}
