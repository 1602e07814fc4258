package fieldexpiry

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/fieldindex"
)

// stepRecords is how many records are read at a time. The group's writes wait meanwhile.
const stepRecords = 256

// group finds the hashes of one group whose fields expire.
type group struct {
	id       uint64
	anyKey   []byte // in one of its slots
	now      int64  // its time at the last update
	schedule *schedule

	index    *fieldindex.Index // nil while the group has no such hash. It may be read only within a view
	position uint64            // behind the keys of index that the schedule includes

	scanSlot  uint16 // op.Slots if no scan is running
	scanAfter []byte
}

func newGroup(id uint64) *group { return &group{id: id, schedule: newSchedule(), scanSlot: op.Slots} }

// update follows the index to its end, and scans about so many records. view reads the replica, and reports whether that was possible.
func (g *group) update(records int, view func(read func(op.GroupView)) bool) {
	for more := true; more; {
		readable := view(func(v op.GroupView) { more = g.follow(v) })
		if !readable {
			return
		}
	}
	if g.scanSlot == op.Slots && g.now >= g.schedule.horizon {
		g.scanSlot = 0
		g.schedule.horizon = never
	}
	for records > 0 && g.scanSlot < op.Slots {
		readable := view(func(v op.GroupView) { records -= g.scan(v) })
		if !readable {
			return
		}
	}
}

// follow schedules the next hashes that were written.
func (g *group) follow(v op.GroupView) (more bool) {
	g.now = v.Now()
	g.useIndexOf(v)
	if g.index == nil {
		return false
	}
	keys, next, missed := g.index.Since(g.position, stepRecords)
	g.position = next
	if missed {
		g.schedule.lowerHorizon(g.now)
	}
	for _, name := range keys {
		key := []byte(name)
		root, _ := v.Lookup(key)
		g.schedule.set(key, op.FirstFieldDeadline(v, key, root))
	}
	return len(keys) == stepRecords
}

// useIndexOf begins anew if the replica has another index, or no hash with expiring fields.
func (g *group) useIndexOf(v op.GroupView) {
	index := v.FieldIndex()
	if index.Empty() {
		index = nil
	}
	if index == g.index {
		return
	}
	g.index = index
	g.position = 0
	g.scanSlot = op.Slots
	g.scanAfter = nil
	g.schedule.reset()
}

// scan reads the next records, and returns how many.
func (g *group) scan(v op.GroupView) (records int) {
	g.useIndexOf(v)
	for records < stepRecords && g.scanSlot < op.Slots {
		if !g.index.InSlot(g.scanSlot) {
			g.scanSlot++
			g.scanAfter = nil
			continue
		}
		page, next, looked := v.Page(g.scanSlot, false, g.scanAfter, nil, stepRecords, stepRecords)
		records += looked
		for _, found := range page {
			if found.Tree && op.FieldsMayExpire(found.Value) {
				key := []byte(found.Key)
				g.schedule.set(key, op.FirstFieldDeadline(v, key, found.Record))
			}
		}
		g.scanAfter = bytes.Clone(next)
		if len(next) == 0 {
			g.scanSlot++
		}
	}
	return records
}
