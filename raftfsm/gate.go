package raftfsm

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// cause is why a record changes.
type cause uint8

// The causes. Only operations, which come first, take a version of the slot.
const (
	stored    cause = iota // by an operation
	amended                // by an operation: all but the value
	removed                // by an operation
	expired                // past its deadline
	evicted                // made room for others
	unwatched              // a watch whose key was created, see [op.WatchKey]
	moved                  // to another group
	noted                  // an attached record keeps its version
	orphaned               // the media type of a value that is gone
	flushed                // some time after a flush has hidden it
)

// whys are the causes as the feed tells them.
var whys = [...]op.Why{stored: op.WhySet, amended: op.WhyTTL, removed: op.WhyDeleted, expired: op.WhyExpired, evicted: op.WhyEvicted, flushed: op.WhyDeleted}

// change is the gate: every change of any record goes through here. So only it updates
// what depends on records: the slot's version, the snapshot that is being written, the digest, the
// counts, and waiters. See docs/decisions/0034-kinds-and-the-gate.md.
//
// old is the record before the change. Its stamp is 0 if there was none. next is the new record, if
// there is one. change returns the version of the change, which next gets too. The version is 0 if
// the change takes none.
func (s *state) change(why cause, old *lru.Ref, next lru.Item) (version uint64) {
	s.preserve(old.Slot, old.Key)
	if s.flushed.has(old.Key, &old.Item) {
		why = s.uncountFlushed(why, old)
	}
	if why <= removed {
		version = s.nextVersion(old.Slot)
		next.Version = version
	}
	hash := xxhash.Sum64(old.Key)
	switch why {
	case stored:
		next.Used = s.usedAgain(old, hash)
	case amended:
		next.Used = old.Used
	}
	if old.Stamp != 0 {
		s.sum -= itemTerms(old.Slot, hash, s.hash.ofStored(&old.Item), old.Item)
	}
	resized := why == stored && s.onlyResized(old, &next)
	if resized {
		s.resize(old, int64(len(next.Value)-len(old.Value)))
	} else if old.Stamp != 0 {
		s.noteGrowth(s.count(old.Slot, old.Key, &old.Item, s.cache.Unclassified(), -1))
	}
	s.tell(why, old, hash, &next)
	var ghost []byte
	if (old.Kind == uint8(op.TreeKind) || old.Kind == uint8(op.QueueKind)) && why != amended && why != moved {
		ghost = op.LostPages(old.Value, next.Value)
	}
	switch why {
	case stored, noted:
		if old.Sticky && !next.Sticky && old.Kind <= lru.OwnKinds { // a counter; the cache keeps an item sticky until it is removed
			s.cache.Remove(old.Slot, old.Key)
		}
		next = s.cache.Put(old.Slot, old.Key, next)
	case amended:
		next, _ = s.cache.Amend(old.Slot, old.Key, next)
	default:
		media := s.mediaOf(why, old)
		s.cache.Remove(old.Slot, old.Key)
		s.removeMedia(old.Slot, media)
		s.leavePages(old.Slot, ghost)
		s.hash.forget(old.Value)
		return version
	}
	s.sum += itemTerms(old.Slot, hash, s.hash.remember(next.Stamp, s.hash.of(next.Value)), next)
	if len(next.Value) <= lru.Lasting {
		s.hash.forget(old.Value)
	}
	if !resized {
		s.noteGrowth(s.count(old.Slot, old.Key, &next, lru.Stamps{}, 1))
	}
	s.leavePages(old.Slot, ghost)
	return version
}

// onlyResized reports whether a stored record counts as the one before it, apart from its size.
func (s *state) onlyResized(old *lru.Ref, next *lru.Item) bool {
	alike := old.Kind == next.Kind && old.Protected == next.Protected && (old.Deadline == 0) == (next.Deadline == 0)
	if old.Stamp == 0 || !alike {
		return false
	}
	switch op.RecordKind(old.Kind) {
	case op.PageKind:
		return old.Protected
	case op.TreeKind:
		return sameTree(old.Value, next.Value) && !s.cache.Unclassified().Has(old.Stamp)
	case op.ValueKind:
		return !s.cache.Unclassified().Has(old.Stamp)
	}
	return false
}

// sameTree reports whether two roots have the same pages, or none.
func sameTree(a, b []byte) bool {
	idOfA, pagedA := op.PagedID(a)
	idOfB, pagedB := op.PagedID(b)
	return idOfA == idOfB && pagedA == pagedB
}

// resize is count for both sides of a change of which onlyResized holds.
func (s *state) resize(r *lru.Ref, grown int64) {
	if grown == 0 && !s.partitions.ruled {
		return
	}
	s.slotBytes[r.Slot] += grown
	s.noteGrowth(s.partitions.resize(r, grown), grown)
}

// count updates all counts for a record, see [partitions.add].
func (s *state) count(slot uint16, key []byte, it *lru.Item, unclassified lru.Stamps, sign int64) (partition int, grown int64) {
	if it.Kind != uint8(op.EvictedKind) {
		s.slotBytes[slot] += sign * lru.Cost(len(key), len(it.Value))
	}
	s.attached.add(key, it, sign)
	s.databases.add(key, it, sign)
	s.scanCounts.add(slot, key, it, sign)
	return s.partitions.add(slot, key, it, unclassified, sign)
}

// mediaOf returns the key of the media type that must go with a record, or nil. Under rules, media types are not evicted alone.
func (s *state) mediaOf(why cause, old *lru.Ref) []byte {
	if why != moved && s.flushed.has(old.Key, &old.Item) {
		return s.flushedMedia(old)
	}
	if s.attached.media == 0 || !s.partitions.ruled || old.Kind > lru.OwnKinds || why != evicted && why != removed {
		return nil
	}
	return s.slotHash.MediaKey(old.Key)
}

func (s *state) removeMedia(slot uint16, key []byte) {
	if key == nil {
		return
	}
	if media := s.ref(slot, key); media.Stamp != 0 {
		s.change(orphaned, &media, lru.Item{})
	}
}

// tell informs those who wait for this change, and the feed. The cache has not changed yet, so old can still
// be read. Readers see the change when its entry is complete, see [FSM.arrive].
func (s *state) tell(why cause, old *lru.Ref, hash uint64, next *lru.Item) {
	if why == moved || s.owned.Split != 0 && s.owned.Gone.has(old.Slot) {
		return // another group tells what becomes of the record
	}
	switch op.KindOf(old.Key) {
	case op.ValueKind:
		if why == expired {
			s.nameFieldExpiry(old)
		}
		deadline := timeshift.Add(next.Deadline, s.attached.clock.WallOffset)
		s.feed.add(&op.Event{Why: whys[why], Key: old.Key, Version: next.Version, Deadline: deadline, Value: next.Value, Large: next.Kind == uint8(op.TreeKind)})
		s.feed.waits.changed(old.Key, hash)
		s.tellWatches(why, old)
		if why == evicted {
			s.feed.addEviction(old.Key)
		}
	case op.PageKind:
		if s.feed.onPage != nil {
			s.feed.onPage(old.Key, old.Value)
		}
	case op.QueueKind:
		s.feed.waits.changed(old.Key, hash)
	case op.LockKind:
		s.feed.waits.passed(hash, old.Value, next.Value)
	case op.OutboxKind:
		s.feed.waits.emitted(old.Key)
	}
	switch {
	case why == expired:
		s.counts.expired++
	case why == evicted:
		s.countEvicted(old)
	case why == stored && old.Stamp == 0 && s.attached.watches > 0:
		s.unwatch(old.Key)
	}
}

// unwatch removes the record that goes when something is created at key: see [op.WatchKey]. One
// past its deadline is left to the sweep, which may have been here before.
func (s *state) unwatch(key []byte) {
	watch := s.ref(s.slotHash.SlotOf(key), s.slotHash.WatchKey(key))
	if watch.Stamp != 0 && !past(watch.Deadline, s.time) {
		s.change(unwatched, &watch, lru.Item{})
	}
}

// touch moves an old record to the young end. The record stays as it is, so nobody waits for that.
func (s *state) touch(key []byte) {
	if s.hasFlushed(key) {
		return
	}
	if slot := s.slotHash.SlotOf(key); s.cache.Old(slot, key) {
		s.use(slot, key)
	}
}

// use does so with any classified record.
func (s *state) use(slot uint16, key []byte) {
	s.preserve(slot, key)
	before, after, _ := s.cache.Use(slot, key, s.partitions.lfu(key))
	k := xxhash.Sum64(key)
	s.sum += orderTerm(k, after) - orderTerm(k, before)
}

func (s *state) nextVersion(slot uint16) uint64 {
	s.Raise(slot, s.versions[slot]+1)
	return s.versions[slot]
}

func (s *state) LastVersion(slot uint16) uint64 { return s.versions[slot] }

// Raise lets the next version of a slot be higher than the given one.
func (s *state) Raise(slot uint16, version uint64) {
	if version > s.versions[slot] {
		s.sum -= slotTerm(slot, s.versions[slot])
		s.versions[slot] = version
		s.sum += slotTerm(slot, version)
	}
}

// RaiseEra lets the next version of a slot be higher than the next multiple of 2^bits.
func (s *state) RaiseEra(slot uint16, bits int) { s.Raise(slot, (s.versions[slot]>>bits+1)<<bits) }

// preserve saves what stands at key for the snapshots being written, before its first change.
func (s *state) preserve(slot uint16, key []byte) {
	for _, snap := range s.saving {
		snap.preserve(slot, key)
	}
}
