package search

import "hash/maphash"

// states is a set of states in the order in which they were found. A map would need twice the
// memory.
type states[S comparable] struct {
	count   int
	blocks  [][]S
	parents []uint32
	table   []uint32 // open hash table of positions, plus one; 0 is free
	seed    maphash.Seed
}

const blockSize = 1 << 14

func newStates[S comparable]() *states[S] {
	return &states[S]{table: make([]uint32, 1<<16), seed: maphash.MakeSeed()}
}

func (s *states[S]) at(i int) *S    { return &s.blocks[i/blockSize][i%blockSize] }
func (s *states[S]) from(i int) int { return int(s.parents[i]) }

// add adds a state that was reached from the one at position parent, unless the set has it. It returns the state's position.
func (s *states[S]) add(state S, parent int) int {
	place := s.place(state)
	if *place != 0 {
		return int(*place) - 1
	}
	if s.count%blockSize == 0 {
		s.blocks = append(s.blocks, make([]S, blockSize))
	}
	*s.at(s.count) = state
	s.parents = append(s.parents, uint32(parent))
	s.count++
	*place = uint32(s.count)
	if s.count*2 > len(s.table) {
		s.grow()
	}
	return s.count - 1
}

// place returns where the table has a state, or would have it.
func (s *states[S]) place(state S) *uint32 {
	mask := uint64(len(s.table) - 1)
	for i := maphash.Comparable(s.seed, state) & mask; ; i = (i + 1) & mask {
		if p := &s.table[i]; *p == 0 || *s.at(int(*p) - 1) == state {
			return p
		}
	}
}

func (s *states[S]) grow() {
	s.table = make([]uint32, 2*len(s.table))
	mask := uint64(len(s.table) - 1)
	for n := range s.count {
		i := maphash.Comparable(s.seed, *s.at(n)) & mask
		for s.table[i] != 0 {
			i = (i + 1) & mask
		}
		s.table[i] = uint32(n + 1)
	}
}
