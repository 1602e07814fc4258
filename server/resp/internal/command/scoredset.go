package command

import (
	"bytes"
	"hash/maphash"
	"slices"
	"unsafe"
)

// scored is a member of a set, with its score. Members of plain sets have the score 1.
type scored struct {
	member []byte
	score  float64
}

const scoredBytes = int(unsafe.Sizeof(scored{}))

// The size of a block of members grows with the set, between these bounds in bytes.
const (
	leastBlock = 256
	mostBlock  = 64 << 10
)

// scoredSet is a list of different members that can be searched. It takes less than half the memory of a list with a map.
type scoredSet struct {
	list []scored

	block      []byte // has the newest members
	blockBytes int    // of all blocks

	// The index is an open hash table. Only find builds it.
	seed    maphash.Seed
	slots   []uint32 // positions in list, from 1 on; 0 is free
	indexed int      // how many members of list it has
}

// bytes returns the memory of the set, without members that add has not copied.
func (s *scoredSet) bytes() int { return scoredBytes*cap(s.list) + s.blockBytes + 4*len(s.slots) }

// add appends a copy of a member that the set lacks.
func (s *scoredSet) add(e scored) {
	if len(e.member) >= cap(s.block)-len(s.block) {
		s.block = make([]byte, 0, max(len(e.member), min(max(s.blockBytes, leastBlock), mostBlock)))
		s.blockBytes += cap(s.block)
	}
	start := len(s.block)
	s.block = append(s.block, e.member...)
	s.list = append(s.list, scored{slices.Clip(s.block[start:]), e.score})
}

// find returns the position of a member in the list.
func (s *scoredSet) find(member []byte) (i int, found bool) {
	s.updateIndex()
	position := *s.slotOf(member)
	return int(position) - 1, position != 0
}

// updateIndex keeps at least half of the slots free.
func (s *scoredSet) updateIndex() {
	if 2*len(s.list) >= len(s.slots) {
		size := 8
		for size <= 2*len(s.list) {
			size *= 2
		}
		s.seed = maphash.MakeSeed()
		s.slots = make([]uint32, size)
		s.indexed = 0
	}
	for ; s.indexed < len(s.list); s.indexed++ {
		*s.slotOf(s.list[s.indexed].member) = uint32(s.indexed + 1)
	}
}

// slotOf returns the slot that has a member, or else the free one that would get it.
func (s *scoredSet) slotOf(member []byte) *uint32 {
	mask := uint64(len(s.slots) - 1)
	for at := maphash.Bytes(s.seed, member); ; at++ {
		slot := &s.slots[at&mask]
		if *slot == 0 || bytes.Equal(s.list[*slot-1].member, member) {
			return slot
		}
	}
}

// dropIndex must be called before the list is reordered or shortened.
func (s *scoredSet) dropIndex() { s.slots = nil }
