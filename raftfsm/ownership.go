package raftfsm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
)

// ownership says which slots a group has, after splits. It is in the snapshot and in the digest. In a group that no
// split has touched, it is zero: the cluster map alone says what the group has.
type ownership struct {
	// Follows is the change that makes this group. Until that is done, the group only takes over entries of
	// its parent. From is the index of the last one in the parent's log. Otherwise both are 0.
	Follows, From uint64
	// Copy tells apart the copies of the parent from which a child can begin.
	Copy uint64
	// Split is the last change that has taken slots from this group. Open is 1 until it is known whether
	// they are gone for good.
	Split, Open uint64
	// Since is the index at which the last split has taken the slots, in the parent's log.
	Since uint64
	// Cleared is the first slot that may hold records of a slot that is gone.
	Cleared uint64
	Gone    slotSet
	Leaving slotSet // the slots that the last split has taken
}

// slotSet has a bit for each slot.
type slotSet [op.Slots / 64]uint64

func (s *slotSet) has(slot uint16) bool { return s[slot/64]&(1<<(slot%64)) != 0 }

func slotsIn(runs []op.SlotRun) (s slotSet) {
	for _, run := range runs {
		for slot := int(run.First); slot <= int(run.Last); slot++ {
			s[slot/64] |= 1 << (slot % 64)
		}
	}
	return s
}

// goneForGood returns the slots that other groups have.
func (o *ownership) goneForGood() slotSet {
	gone := o.Gone
	for i := range gone {
		gone[i] &^= o.Leaving[i]
	}
	return gone
}

// owned is the ownership of a state, with what is computed from it.
type owned struct {
	ownership
	slots uint64 // the hash of both sets
}

func newOwned(o ownership) owned {
	h := xxhash.New()
	for _, set := range []*slotSet{&o.Gone, &o.Leaving} {
		for _, word := range set {
			_, _ = h.Write(binary.BigEndian.AppendUint64(nil, word)) // never fails
		}
	}
	return owned{o, h.Sum64()}
}

// term is the ownership's part of the digest.
func (o *owned) term() uint64 {
	if o.ownership == (ownership{}) {
		return 0
	}
	return digest.Term(digest.Ownership|o.Open<<8|o.Cleared<<16, o.Follows, o.From, o.Copy, o.Split, o.slots^o.Since)
}

// setOwnership changes the ownership.
func (rs *records) setOwnership(next ownership) {
	rs.sum -= rs.owned.term()
	rs.owned = newOwned(next)
	rs.sum += rs.owned.term()
}

// misses returns why the group does not have the slots of an operation, or nil. This try has done nothing then. It is
// not known yet who has them, or the caller's map is old.
func (o *owned) misses(hash op.Hash, routed op.Routed) *op.Error {
	_, suspends := routed.(op.Suspend) // the group may be suspended already, and its first answer was lost
	_, ends := routed.(op.EndTxns)     // the group may have decided them before it was divided
	if suspends || ends {
		return nil
	}
	for i := range routed.NumSlots() {
		if slot := hash.SlotAt(routed, i); o.Gone.has(slot) {
			return op.Unavailable("slot %d is moving to another group, or gets the records of a backup", slot)
		}
	}
	return nil
}

// serves reports whether reads of a slot can be answered.
func (o *owned) serves(slot uint16) bool {
	return o.Follows == 0 && (o.Split == 0 || !o.Gone.has(slot))
}

// Split takes slots away.
func (s *state) Split(o op.Split) bool {
	next, slots := s.records.owned.ownership, slotsIn(o.Slots)
	if next.Open != 0 || o.Change <= next.Split || s.txns.NumLocked() > 0 {
		return false
	}
	s.breakPrefixLocks(database.All())
	next.Split, next.Since, next.Cleared = o.Change, s.records.feed.Index(), 0
	if next.Follows == o.Change { // this is the child
		next.Follows, next.From = 0, 0
		for i := range slots {
			next.Gone[i] = ^slots[i]
		}
		s.sessions.SkipIDs(firstSession(s.sessions.Opened()>>resetShift, o.Child))
	} else {
		next.Leaving, next.Open = slots, 1
		for i := range slots {
			next.Gone[i] |= slots[i]
		}
	}
	s.records.setOwnership(next)
	s.records.feed.Waits.ChangedAll()
	return true
}

// EndSplit decides what becomes of the slots that a split has taken away.
func (rs *records) EndSplit(o op.EndSplit) {
	next := rs.owned.ownership
	if next.Open == 0 || next.Split != o.Change {
		return
	}
	for i := range next.Leaving {
		if !o.Gone {
			next.Gone[i] &^= next.Leaving[i]
		}
	}
	next.Open, next.Leaving = 0, slotSet{}
	rs.setOwnership(next)
	if !o.Gone {
		rs.feed.Reset() // it lacks what was evicted meanwhile
	}
}

// foreign reports whether there may be records of slots that are gone.
func (rs *records) foreign() bool {
	return rs.owned.Split != 0 && rs.owned.Open == 0 && rs.owned.Cleared < op.Slots
}

// Shedding reports whether the state may still have records that a split gives to another group.
func (f *FSM) Shedding() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.records.shedding()
}

func (rs *records) shedding() bool { return rs.follows() || rs.owned.Open != 0 || rs.foreign() }

// removeForeign removes up to limit records of slots that are gone. Nobody is told, since the records go on elsewhere.
func (ev *evictor) removeForeign(limit int) (n int) {
	if !ev.records.foreign() {
		return 0
	}
	next, done, before := ev.records.owned.ownership, true, ev.usage().Total()
	for done && next.Cleared < op.Slots {
		if slot := uint16(next.Cleared); next.Gone.has(slot) {
			n, done = ev.records.clearSlot(slot, n, limit)
		}
		if done {
			next.Cleared++
		}
	}
	ev.records.setOwnership(next)
	ev.lowerLimit(before - ev.usage().Total())
	return n
}

// lowerLimit lowers the limit by the bytes that have moved, until the next Configure. Otherwise both halves of a full group could fill
// up again, and their nodes would have no room for that.
func (ev *evictor) lowerLimit(bytes int64) {
	if limit := ev.settings.MaxBytes; ev.settings.Compact && limit > op.MinMaxBytes {
		ev.settings.MaxBytes = max(limit-bytes, op.MinMaxBytes)
	}
}

// clearSlot removes the records of a slot that has moved until there are limit, with the n before. It keeps those that each group has,
// whatever slots it serves.
func (rs *records) clearSlot(slot uint16, n, limit int) (removed int, done bool) {
	for rank, more := uint64(0), true; more; more = rank > 0 {
		var keys [][]byte
		rank = rs.cache.Walk(slot, rank, 1, func(r lru.Ref) {
			if op.KindOf(r.Key) != op.TermKind {
				keys = append(keys, bytes.Clone(r.Key))
			}
		})
		rs.sortWalked(keys)
		for _, key := range keys {
			if n == limit {
				return n, false
			}
			old := rs.ref(slot, key)
			rs.change(moved, &old, lru.Item{})
			n++
		}
	}
	return n, true
}

// sortWalked gives keys the same order on all replicas. The order of [lru.Cache.Walk] depends on the layout in memory.
func (rs *records) sortWalked(keys [][]byte) {
	if rs.settings.Corrected {
		slices.SortFunc(keys, func(a, b []byte) int {
			return cmp.Or(cmp.Compare(rs.cache.Rank(a), rs.cache.Rank(b)), bytes.Compare(a, b))
		})
	}
}

// check refuses an ownership that no state machine writes.
func (o *ownership) check() error {
	if o.Open > 1 || o.Cleared > op.Slots || o.Follows == 0 && o.From != 0 {
		return fmt.Errorf("an ownership with open %d, cleared %d, from %d", o.Open, o.Cleared, o.From)
	}
	return nil
}
