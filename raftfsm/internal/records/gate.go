package records

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
)

// This file is the gate. It takes a change through these steps, whose order is fixed:
//
//	preserve → take a version → subtract the old record → announce → change the cache → add the new record
//
// It names no kind of record. kinds.go has what is special about each.

// cause is why a record changes.
type cause uint8

// The causes. Only operations, which come first, take a version of the slot.
const (
	stored    cause = iota // by an operation
	amended                // by an operation: all but the value
	removed                // by an operation
	expired                // past its deadline
	evicted                // made room for others
	unwatched              // a watch or a load lease whose key has changed, see [op.WatchKey]
	moved                  // to another group
	noted                  // an attached record keeps its version
	orphaned               // the media type of a value that is gone
	flushed                // some time after a flush has hidden it
)

// whys are the causes as the feed tells them.
var whys = [...]op.Why{stored: op.WhySet, amended: op.WhyTTL, removed: op.WhyDeleted, expired: op.WhyExpired, evicted: op.WhyEvicted, flushed: op.WhyDeleted}

// keepsRecord reports whether the key has a record after such a change.
func (why cause) keepsRecord() bool { return why == stored || why == amended || why == noted }

// change is the only function that changes a record, and so the only one that updates what depends on records.
//
// old is the record before the change. Its stamp is 0 if there was none. next is the new record, if
// there is one. change returns the version of the change, which next gets too. The version is 0 if
// the change takes none.
func (t *Table) change(why cause, old *lru.Ref, next lru.Item) (version uint64) {
	t.saving.preserve(old.Slot, old.Key)
	if t.Flushed(old.Key, &old.Item) {
		why = t.flushes.uncount(why, old)
	}
	if why <= removed {
		version = t.nextVersion(old.Slot)
		next.Version = version
	}
	hash := xxhash.Sum64(old.Key)
	switch why {
	case stored:
		next.Used = usedAgain(t, old, hash)
	case amended:
		next.Used = old.Used
	}
	resized := why == stored && onlyResized(t, old, &next)
	if old.Stamp != 0 {
		subtract(t, old, hash, &next, resized)
	}
	announce(t, why, old, hash, &next)
	var tombstone []byte
	if t.kinds[old.Kind].has(hasPages) && why != amended && why != moved {
		tombstone = op.LostPages(old.Value, next.Value)
	}
	if why.keepsRecord() {
		write(t, why, old, &next)
		add(t, old, hash, &next, resized)
	} else {
		erase(t, why, old)
	}
	leavePages(t, old.Slot, tombstone)
	return version
}

// subtract takes a record out of the digest, the counts and the index of its kind. If it is only resized, it counts the difference.
func subtract(t *Table, old *lru.Ref, hash uint64, next *lru.Item, resized bool) {
	t.sum -= digest.ItemTerms(old.Slot, hash, t.hashes.ofStored(&old.Item), old.Item)
	index(t, old.Slot, old.Key, &old.Item, -1)
	if resized {
		resize(t, old, next)
		return
	}
	partition, bytes := count(t, old.Slot, old.Key, &old.Item, t.cache.Unclassified(), -1)
	t.growth.note(&t.partitions, partition, bytes)
}

// add is the opposite of subtract, for the record that has taken the place of old.
func add(t *Table, old *lru.Ref, hash uint64, next *lru.Item, resized bool) {
	t.sum += digest.ItemTerms(old.Slot, hash, t.hashes.remember(next.Stamp, t.hashes.of(next.Value)), *next)
	if len(next.Value) <= lru.Lasting {
		t.hashes.forget(old.Value)
	}
	index(t, old.Slot, old.Key, next, 1)
	if !resized {
		partition, bytes := count(t, old.Slot, old.Key, next, lru.Stamps{}, 1)
		t.growth.note(&t.partitions, partition, bytes)
	}
}

// write puts next into the hash map, and at the young end of its LRU list. It completes next with the stamp.
func write(t *Table, why cause, old *lru.Ref, next *lru.Item) {
	switch {
	case why <= amended && old.Sticky && !next.Sticky && old.Kind <= lru.OwnKinds:
		*next = reinsert(t, why, old, *next)
	case why == amended:
		*next, _ = t.cache.Amend(old.Slot, old.Key, *next)
	default:
		*next = t.cache.Put(old.Slot, old.Key, *next)
	}
}

// reinsert stores a record that is no longer sticky. The cache keeps an item sticky until it is removed.
func reinsert(t *Table, why cause, old *lru.Ref, next lru.Item) lru.Item {
	if why == amended {
		next.Value = old.Value
		next.Compressed = old.Compressed
	}
	next.Value = bytes.Clone(next.Value)
	t.cache.Remove(old.Slot, old.Key)
	return t.cache.Put(old.Slot, old.Key, next)
}

// erase removes a record from the cache, with the record that must go with it.
func erase(t *Table, why cause, old *lru.Ref) {
	companionKey := companionOf(t, why, old)
	t.cache.Remove(old.Slot, old.Key)
	t.hashes.forget(old.Value)
	if companionKey == nil {
		return
	}
	companion := t.Ref(old.Slot, companionKey)
	if companion.Stamp != 0 {
		t.change(orphaned, &companion, lru.Item{})
	}
}

// announce informs the feed, and those who wait for this change. The cache has not changed yet, so old can still be read. Readers see the
// change when its entry is complete.
func announce(t *Table, why cause, old *lru.Ref, hash uint64, next *lru.Item) {
	kind := t.kindOf(old.Key)
	if kind.has(inDumps) {
		t.observers.Counts().Changes++
	}
	t.observers.Changes().Note(hash, t.feed.Index())
	elsewhere := why == moved || t.owned.Split != 0 && t.owned.Gone.Has(old.Slot) // another group tells what becomes of the record
	switch {
	case elsewhere:
	case kind.has(ofClients):
		announceKey(t, why, old, hash, next)
	case kind.announce != nil:
		kind.announce(t, old.Key, hash, old.Value, next.Value)
	}
	switch {
	case elsewhere:
	case why == expired:
		countExpired(t, old)
	case why == evicted:
		countEvicted(t, old)
	case why == stored && old.Stamp == 0:
		beforeCreate(t, old.Key)
	}
	if kind.has(ofClients) {
		t.sampling.noteChange(why, old, hash, next)
	}
}

// Preserver is a snapshot that is being written.
type Preserver interface {
	// Preserve is called before the record at a key changes.
	Preserve(slot uint16, key []byte)
}

// Preservers are those of one table.
type Preservers []Preserver

func (all *Preservers) Add(p Preserver) { *all = append(*all, p) }

func (all *Preservers) Remove(p Preserver) {
	*all = slices.DeleteFunc(*all, func(other Preserver) bool { return other == p })
}

func (all Preservers) preserve(slot uint16, key []byte) {
	for _, p := range all {
		p.Preserve(slot, key)
	}
}
