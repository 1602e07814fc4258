package records

import (
	"iter"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
)

// This file has the ways in which one table takes the place of another: by a snapshot, by a restore, or by an empty one in between.

// Loader fills a new table from a snapshot.
type Loader struct {
	table        *Table
	unclassified lru.Stamps
}

// NewLoader returns a loader for a snapshot whose records with these stamps are not classified.
func NewLoader(t *Table, unclassified lru.Stamps) Loader { return Loader{t, unclassified} }

// Count adds a record to the counts and indexes.
func (l Loader) Count(slot uint16, key []byte, it *lru.Item) {
	count(l.table, slot, key, it, l.unclassified, 1)
	index(l.table, slot, key, it, 1)
}

// Note is Count for a reader that needs only the clock and the dictionaries.
func (l Loader) Note(slot uint16, key []byte, it *lru.Item) {
	if it.Compressed || l.table.kinds[it.Kind].has(OfGroup) {
		l.Count(slot, key, it)
	}
}

// SetVersion sets the last version of a slot.
func (l Loader) SetVersion(slot uint16, version uint64) { l.table.versions[slot] = version }

// Fill builds the cache. items must call Count and SetVersion. stamp is the last one that the cache has given out.
func (l Loader) Fill(stamp uint64, items iter.Seq2[lru.Ref, error]) error {
	t := l.table
	cache, err := lru.RestoreIn(t.memory, stamp, &t.partitions, l.unclassified, items)
	if err == nil {
		t.cache = cache
	}
	return err
}

// Finish completes a filled table, whose time is still log time. sum is that of the digest's terms for its records, versions and slots.
func (l Loader) Finish(sum uint64) error {
	t := l.table
	t.sum = sum
	t.clock.now -= t.clock.stored.LogOffset
	return t.flushes.load()
}

// Sibling returns the configuration of a table with other records of the same group.
func Sibling(t *Table, settings op.GroupSettings) Config {
	return Config{Hash: t.hash, Settings: settings, Time: t.Now(), Memory: t.memory}
}

// Succeed gives the records of a restore all else that the old table has. own is the result of GroupRecords.
func Succeed(next, old *Table, own []lru.Ref) {
	for _, r := range own {
		replaced := next.Live(r.Key)
		next.change(stored, &replaced, r.Item)
	}
	next.dictionaries.StoreRestored()
	next.SetOwned(old.owned)
	next.clock.now = old.clock.now
	next.SetSettings(old.settings)
	TakeObservers(next, old)
}

// TakeObservers lets next go on with the feed and the counters of old.
func TakeObservers(next, old *Table) {
	next.observers = old.observers
	next.feed = old.feed
	next.partitions.KeepTraffic(&old.partitions)
}

// StandIn makes a new table stand in for one whose records are dropped. It serves no slot.
func StandIn(blank, old *Table) {
	blank.clock.stored = old.clock.stored
	blank.SetOwned(ownership.Unloaded())
	TakeObservers(blank, old)
}

// Drop frees the records of a table that nobody uses again.
func Drop(t *Table) { t.cache = lru.New() }
