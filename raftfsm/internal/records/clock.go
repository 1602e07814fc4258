package records

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
)

// Clock has the group's time. Entries and the headers of snapshots have log time, which never goes back. Group time is log time less
// op.GroupClock.LogOffset. So an entry that was stamped before a set-back means the same behind it. See docs/decisions/0108-cluster-time.md.
type Clock struct {
	table  *Table
	now    int64       // ms since the Unix epoch, 0 to snapfile.MaxTime. Only Shift sets it back
	stored StoredClock // a copy of the record at clockKey
}

// clockKey is of TermKind, so the record stays after a split or a restore.
const clockKey = "\x00ringraft\x00\x00\x00mclock"

// StoredClock is the value at clockKey.
type StoredClock struct {
	op.GroupClock
	Epoch uint64 // of the map that WallOffset is from
}

// Stored returns how group time relates to wall time and log time.
func (c *Clock) Stored() StoredClock { return c.stored }

// Store changes that.
func (c *Clock) Store(next StoredClock) {
	value, _ := binary.Append(nil, binary.BigEndian, next) // never fails
	putGroupRecord(c.table, []byte(clockKey), value)
}

// LogTime returns the time of the newest entry.
func (c *Clock) LogTime() int64 { return c.now + c.stored.LogOffset }

// Advance goes on to the log time of an entry, unless that is earlier.
func (c *Clock) Advance(logTime int64) {
	c.now = max(c.LogTime(), min(logTime, snapfile.MaxTime)) - c.stored.LogOffset
	c.table.partitions.SetTime(c.now, c.table.cache.Stamp())
}

// Set is for a table that applies no entries yet.
func (c *Clock) Set(now int64) { c.now = now }

// Shift adds so many ms to the time, and to all times in records. It looks at all records of the group.
func (c *Clock) Shift(by int64) {
	t := c.table
	for _, timed := range c.timedKeys() {
		old := t.Live(timed.key)
		if old.Stamp == 0 {
			continue
		}
		effects := groupop.ShiftTimes(t.hash, timed.key, Record(old.Item), by, t.Peek)
		for _, e := range effects {
			c.storeShifted(old.Slot, e, len(effects) > 1)
		}
	}
	c.now += by
}

// timedKeys returns the keys that may have times, the least recently used first. So they keep their order of eviction.
func (c *Clock) timedKeys() (keys []rankedKey) {
	collect := func(r lru.Ref) {
		kind := op.RecordKind(r.Kind)
		lastingString := kind == op.ValueKind && r.Deadline == 0
		if !lastingString && kind != op.PageKind && (kind != op.GhostKind || isDraft(r)) {
			keys = append(keys, rankedKey{r.Stamp, bytes.Clone(r.Key)})
		}
	}
	for slot := range uint16(op.Slots) {
		WalkSlot(c.table, slot, collect)
	}
	slices.SortFunc(keys, func(a, b rankedKey) int { return cmp.Compare(a.rank, b.rank) })
	return keys
}

// storeShifted needs no room. A client's record gets a new version, so a transaction that has read the old times runs again. The versions
// of attached records are tokens, and stay.
func (c *Clock) storeShifted(slot uint16, e op.Effect, pagesChanged bool) {
	old := c.table.Ref(slot, e.Key)
	next := old.Item
	next.Deadline = e.Record.Deadline
	switch kind := op.KindOf(e.Key); {
	case e.Removes && old.Stamp == 0:
	case e.Removes:
		c.table.change(removed, &old, lru.Item{})
	case kind == op.PageKind:
		c.table.change(stored, &old, lru.Item{Value: e.Record.Value, Kind: uint8(kind), Protected: true})
	case kind != op.ValueKind:
		next.Value = bytes.Clone(e.Record.Value)
		c.table.change(noted, &old, next)
	case pagesChanged || !bytes.Equal(old.Value, e.Record.Value):
		next.Value = e.Record.Value
		c.table.change(stored, &old, next)
	default:
		next.Value = nil
		c.table.change(amended, &old, next)
	}
}
