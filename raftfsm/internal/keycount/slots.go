package keycount

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
)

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
func (n *slotCounts) in(slots *ownership.Set) (sum int64) {
	for slot := range n.used {
		if slots.Has(slot) {
			sum += n.of(slot)
		}
	}
	return sum
}
