package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/lru"
)

// This file counts the keys of each database, see docs/decisions/0089-executor.md. The counts follow from the records, so neither
// snapshots nor digests have them.

// databases counts keys by database and slot. A database takes memory only once it has had a key.
type databases struct {
	all      keyCounts
	byNumber []*keyCounts
}

// add counts a client's record. The sign is 1 for a new record and -1 for a removed one.
func (d *databases) add(slot uint16, key []byte, it *lru.Item, sign int64) {
	db, _ := database.Split(key)
	change := op.KeyCount{Keys: sign}
	if it.Deadline != 0 {
		change.Expiring = sign
	}
	d.addTo(db, slot, change)
	d.byNumber[db].deadlines.add(sign * it.Deadline)
}

// moveDeadline counts another deadline of a record that has had one.
func (d *databases) moveDeadline(r *lru.Ref, deadline int64) {
	if deadline != r.Deadline && r.Kind <= lru.OwnKinds {
		db, _ := database.Split(r.Key)
		d.byNumber[db].deadlines.add(deadline - r.Deadline)
	}
}

func (d *databases) addTo(db int, slot uint16, change op.KeyCount) {
	if db >= len(d.byNumber) {
		d.byNumber = append(d.byNumber, make([]*keyCounts, db+1-len(d.byNumber))...)
	}
	if d.byNumber[db] == nil {
		d.byNumber[db] = new(keyCounts)
	}
	d.byNumber[db].add(slot, change)
	d.all.add(slot, change)
}

// anyDatabase stands for the keys of all databases.
const anyDatabase = -1

// of returns nil for a database that has had no key.
func (d *databases) of(db int) *keyCounts {
	switch {
	case db == anyDatabase:
		return &d.all
	case db < len(d.byNumber):
		return d.byNumber[db]
	}
	return nil
}

// keyCounts counts keys by slot. nil has none.
type keyCounts struct {
	total          op.KeyCount
	keys, expiring slotCounts
	deadlines      deadlineSum // of all slots; only for a single database
}

func (c *keyCounts) add(slot uint16, change op.KeyCount) {
	c.total.Keys += change.Keys
	c.total.Expiring += change.Expiring
	c.keys.add(slot, change.Keys)
	c.expiring.add(slot, change.Expiring)
}

func (c *keyCounts) inSlot(slot uint16) op.KeyCount {
	if c == nil {
		return op.KeyCount{}
	}
	return op.KeyCount{Keys: c.keys.of(slot), Expiring: c.expiring.of(slot)}
}

// outside adds up the slots that are not omitted. nil omits none.
func (c *keyCounts) outside(omitted *slotSet) op.KeyCount {
	switch {
	case c == nil:
		return op.KeyCount{}
	case omitted == nil:
		return c.total
	}
	return minus(c.total, op.KeyCount{Keys: c.keys.in(omitted), Expiring: c.expiring.in(omitted)})
}

func minus(a, b op.KeyCount) op.KeyCount {
	return op.KeyCount{Keys: a.Keys - b.Keys, Expiring: a.Expiring - b.Expiring}
}

// countKeys counts the keys of a database, or of anyDatabase, outside some slots. It includes expired keys that were not removed yet, but no
// flushed ones.
func (rs *records) countKeys(db int, omitted *slotSet) op.KeyCount {
	return minus(rs.databases.of(db).outside(omitted), rs.flushed.of(db).outside(omitted))
}

// meanDeadline returns [op.KeyCount.MeanDeadline] for a database that has keys. During a split, it covers both halves.
func (rs *records) meanDeadline(db int) int64 {
	sum := rs.databases.of(db).deadlines
	if flushed := rs.flushed.of(db); flushed != nil {
		sum = sum.minus(flushed.deadlines)
	}
	return timeshift.Add(sum.mean(rs.countKeys(db, nil).Expiring), rs.attached.clock.WallOffset)
}

// countInSlot is countKeys for one slot.
func (rs *records) countInSlot(db int, slot uint16) op.KeyCount {
	return minus(rs.databases.of(db).inSlot(slot), rs.flushed.of(db).inSlot(slot))
}

func (rs *records) numKeys() int64 { return rs.countKeys(anyDatabase, nil).Keys }

// shedSlots returns the slots whose keys count for another group, or nil. splitIsDone adds those of an open split.
func (rs *records) shedSlots(splitIsDone bool) *slotSet {
	if !rs.shedding() {
		return nil
	}
	slots := rs.owned.goneForGood()
	if splitIsDone {
		for i := range slots {
			slots[i] |= rs.owned.Leaving[i]
		}
	}
	return &slots
}

// CountKeys counts the keys of the databases from first to last, as [FSM.Stats] does. withoutLeaving is as [Stats.WithoutLeaving].
func (f *FSM) CountKeys(first, last int, withoutLeaving bool) []op.DatabaseCount {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	omitted := s.records.shedSlots(withoutLeaving)
	first = max(first, 0)
	last = min(last, len(s.records.databases.byNumber)-1)
	var counts []op.DatabaseCount
	for db := first; db <= last; db++ {
		if n := s.records.countKeys(db, omitted); n.Keys > 0 {
			if n.Expiring > 0 {
				n.MeanDeadline = s.records.meanDeadline(db)
			}
			counts = append(counts, op.DatabaseCount{DB: db, KeyCount: n})
		}
	}
	return counts
}
