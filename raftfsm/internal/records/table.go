package records

import (
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/fieldindex"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
	"github.com/ringraft/ringraft/raftfsm/internal/feed"
	"github.com/ringraft/ringraft/raftfsm/internal/keycount"
	"github.com/ringraft/ringraft/raftfsm/internal/observe"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
)

// Table holds the records of a group. Its parts point to it, so it must not be copied.
type Table struct {
	// These never change.
	kinds         *kindTable
	followerKinds []op.RecordKind // those whose rows have a follower

	// These are the same on all replicas, and in snapshots.
	hash     op.Hash          // never changes
	settings op.GroupSettings // only SetSettings replaces them. A split lowers MaxBytes
	cache    *lru.Cache
	owned    ownership.Slots
	versions [op.Slots]uint64 // the last one of each slot. It never falls, and no record has a higher one
	clock    Clock

	// These follow from the fields above.
	sum          uint64 // of the digest's terms for cache, owned and versions
	rulesHash    uint64 // of settings.Rules
	partitions   eviction.Partitions
	census       Census
	keys         keycount.Counts
	growth       Growth
	flushes      Flushes
	dictionaries Dictionaries
	leases       Leases
	prefixLocks  PrefixLocks
	deliveries   Deliveries
	fieldIndex   *fieldindex.Index // nil until a hash has an expiring field
	followers    int64             // records of the kinds that have a follower

	// These belong to this replica, and change no result.
	memory    lru.Memory       // of the cache; may be nil
	observers *observe.Replica // passes on to the table that replaces this one
	feed      *feed.Feed       // that of observers
	saving    Preservers
	names     Names
	sampling  Sampling
	hashes    valueHash
}

// Config describes an empty table.
type Config struct {
	Hash      op.Hash
	Settings  op.GroupSettings
	Time      int64            // of the group, in ms since the Unix epoch
	Memory    lru.Memory       // nil is Go's heap
	Observers *observe.Replica // nil makes new ones
}

// New returns an empty table.
func New(c Config) *Table {
	if c.Observers == nil {
		c.Observers = observe.New(0, nil)
	}
	t := &Table{kinds: &kinds, hash: c.Hash, cache: lru.NewIn(c.Memory), memory: c.Memory, partitions: eviction.NewPartitions()}
	t.followerKinds = kinds.withFollowers()
	t.observers = c.Observers
	t.feed = c.Observers.Feed()
	t.clock = Clock{table: t, now: c.Time}
	t.flushes.table = t
	t.dictionaries.table = t
	t.leases.table = t
	t.prefixLocks.table = t
	t.names.table = t
	t.sampling.table = t
	t.SetSettings(c.Settings)
	return t
}

// Cache has the methods of [lru.Cache] that change no record. The compiler calls them directly.
type Cache interface {
	Len() int
	Expiring() int
	Bytes() int64
	EventBytes() int64
	Footprint() lru.Footprint
	Stamp() uint64
	Unclassified() lru.Stamps
	NextDeadline() (lru.Ref, bool)

	Seek(slot uint16, key []byte) (lru.Item, bool)
	Value(slot uint16, key []byte) []byte
	AppendValues(values [][]byte, slot uint16, keys [][]byte) [][]byte
	Draft(slot uint16, key, value []byte, from, size int) []byte
	Warm(places []lru.Place)
	Walk(slot uint16, from uint64, bytes int64, visit func(lru.Ref)) (next uint64)
	Rank(key []byte) uint64

	Old(slot uint16, key []byte) bool
	ReadProgress() lru.ReadProgress
	RepeatReads()
	CollectEndangered(all lru.Reach, own func(partition int) lru.Reach, take func(key []byte) bool)
	CountKeys(n *atomic.Int64)
}

// These return the parts of a table. Nobody may change the settings or the slots through their pointers.

func (t *Table) Hash() op.Hash                    { return t.hash }
func (t *Table) Now() int64                       { return t.clock.now }
func (t *Table) Settings() *op.GroupSettings      { return &t.settings }
func (t *Table) Behavior() eviction.Behavior      { return eviction.BehaviorOf(&t.settings) }
func (t *Table) Owned() *ownership.Slots          { return &t.owned }
func (t *Table) Cache() Cache                     { return t.cache }
func (t *Table) Clock() *Clock                    { return &t.clock }
func (t *Table) Partitions() *eviction.Partitions { return &t.partitions }
func (t *Table) Census() *Census                  { return &t.census }
func (t *Table) Keys() *keycount.Counts           { return &t.keys }
func (t *Table) Growth() *Growth                  { return &t.growth }
func (t *Table) Order() Order                     { return Order{t} }
func (t *Table) Expiry() Expiry                   { return Expiry{t} }
func (t *Table) Flushes() *Flushes                { return &t.flushes }
func (t *Table) Dictionaries() *Dictionaries      { return &t.dictionaries }
func (t *Table) Leases() *Leases                  { return &t.leases }
func (t *Table) PrefixLocks() *PrefixLocks        { return &t.prefixLocks }
func (t *Table) Deliveries() Deliveries           { return t.deliveries }
func (t *Table) FieldIndex() *fieldindex.Index    { return t.fieldIndex }
func (t *Table) Names() *Names                    { return &t.names }
func (t *Table) Observers() *observe.Replica      { return t.observers }
func (t *Table) Sampling() *Sampling              { return &t.sampling }
func (t *Table) Preservers() *Preservers          { return &t.saving }

// Sum returns the digest's terms for the records, the versions, the slots and the rules.
func (t *Table) Sum() (ofRecords, ofRules uint64) {
	return t.sum, digest.RulesTerm(t.rulesHash, t.cache.Unclassified())
}

// SetSettings does not evict. Sweeps assign the existing records to changed rules.
func (t *Table) SetSettings(settings op.GroupSettings) {
	switched := settings.Tenants != t.settings.Tenants
	t.settings = settings
	t.rulesHash = HashRules(settings.Rules)
	t.growth.Reset()
	hadQuota := t.partitions.HasQuota()
	changed := t.partitions.Configure(settings)
	if t.flushes.mark != nil && settings.Tenants {
		t.partitions.SetFlushed(t.flushes.mark.Stamps[:])
	}
	firstQuota := !settings.Tenants && t.partitions.HasQuota() && !hadQuota
	if changed || t.flushes.mark != nil && (switched || firstQuota) { // flushed records must count for no quota
		t.partitions.Reclassify(t.cache)
	}
}

// HashRules returns what the digest has of some rules.
func HashRules(rules op.GroupRules) uint64 {
	if rules == "" {
		return 0
	}
	return xxhash.Sum64String(string(rules))
}

// SetOwned changes the slots.
func (t *Table) SetOwned(next ownership.Slots) {
	t.sum += next.Term() - t.owned.Term()
	t.owned = next
}

// Versions returns the last version of each slot. Nobody may change them.
func (t *Table) Versions() *[op.Slots]uint64 { return &t.versions }

// Raise lets the next version of a slot be higher than the given one.
func (t *Table) Raise(slot uint16, version uint64) {
	if version > t.versions[slot] {
		t.sum -= digest.SlotTerm(slot, t.versions[slot])
		t.versions[slot] = version
		t.sum += digest.SlotTerm(slot, version)
	}
}

func (t *Table) nextVersion(slot uint16) uint64 {
	t.Raise(slot, t.versions[slot]+1)
	return t.versions[slot]
}
