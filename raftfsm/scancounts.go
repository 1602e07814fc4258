package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// Records are counted by slot. So a scan of a small database, or of the records of the fronts, reads only the slots that have some.

// frontCounts counts the records of the fronts. That follows from the records, so neither snapshots nor digests have it.
type frontCounts struct {
	all   slotCounts
	media slotCounts // a part of all
}

// add counts an attached record. The sign is 1 for a new record and -1 for a removed one.
func (c *frontCounts) add(slot uint16, kind op.RecordKind, sign int64) {
	if kind.Has(op.OfFronts) {
		c.all.add(slot, sign)
	}
	if kind == op.MediaKind {
		c.media.add(slot, sign)
	}
}

// slotCounts has a chunk only where it has counted a record, since a group owns only some ranges of slots.
type slotCounts [op.Slots / slotsPerChunk]*[slotsPerChunk]int32

const slotsPerChunk = 128

func (n *slotCounts) add(slot uint16, change int64) {
	if change == 0 {
		return
	}
	if n[slot/slotsPerChunk] == nil {
		n[slot/slotsPerChunk] = new([slotsPerChunk]int32)
	}
	n[slot/slotsPerChunk][slot%slotsPerChunk] += int32(change)
}

func (n *slotCounts) of(slot uint16) int64 {
	chunk := n[slot/slotsPerChunk]
	if chunk == nil {
		return 0
	}
	return int64(chunk[slot%slotsPerChunk])
}

// used yields the slots that have records.
func (n *slotCounts) used(yield func(slot uint16) bool) {
	for i, chunk := range n {
		for j := 0; chunk != nil && j < slotsPerChunk; j++ {
			if chunk[j] != 0 && !yield(uint16(i*slotsPerChunk+j)) {
				return
			}
		}
	}
}

// in adds up the counts of some slots.
func (n *slotCounts) in(slots *slotSet) (sum int64) {
	for slot := range n.used {
		if slots.has(slot) {
			sum += n.of(slot)
		}
	}
	return sum
}

// EmptySlots implements op.ScanGuide.
func (v *view) EmptySlots(o *op.Scan) func(slot uint16) bool {
	db, known := database.OfPrefix(o.Prefix)
	switch code := o.Code(); {
	case code == op.CodeScanFronts:
		return v.lacksFrontRecords
	case code == op.CodeScanDatabase0:
		return v.lacksKeysOf(0)
	case code == op.CodeScan && known:
		return v.lacksKeysOf(db)
	case code == op.CodeScan && v.state.records.flushed != nil:
		return v.lacksKeysOf(anyDatabase)
	}
	return nil
}

func (v *view) lacksKeysOf(db int) func(slot uint16) bool {
	return func(slot uint16) bool { return v.state.records.countInSlot(db, slot).Keys == 0 }
}

func (v *view) lacksFrontRecords(slot uint16) bool {
	count := v.state.records.fronts.all.of(slot)
	if f := v.state.records.flushed; f != nil {
		count -= f.media.of(slot)
	}
	return count == 0
}
