package lru

import "slices"

// A cell over coarseMax is a single: its memory is never reused, so readers may keep it. Go rounds an allocation up by at most an eighth,
// except between 32 and 64 KiB, where whole pages waste up to a quarter. There, two cells that each end in the first half of a page share
// one allocation. When one of them is freed, the other moves, so at most one allocation per size is half empty.

const (
	goPage     = 8 << 10
	pairedFrom = 32 << 10
	pairedTo   = 64 << 10
)

// singles is the memory of these cells. Each has all the bytes that Go has allocated for it.
type singles struct {
	memory   Memory // nil: Go's heap
	numbers  dense
	cells    vector[[]byte]
	partners vector[uint32] // the number of the cell in the other half, plus one; 0 is none
	open     [(pairedTo - pairedFrom) / goPage]openPair
	held     int64 // bytes
}

// openPair is an allocation whose second half has never been used.
type openPair struct {
	half  []byte // nil if there is no such allocation
	first uint32 // the cell in its first half
}

// pairedSize returns the size of the cell for so many bytes if it shares an allocation, or else 0.
func pairedSize(bytes int) int {
	const step = goPage / 2
	size := (bytes + step - 1) / step * step
	if size < pairedFrom || size > pairedTo || size%goPage == 0 {
		return 0
	}
	return size
}

// allocate returns zeroed memory of at least so many bytes, with the rest of Go's size class.
func allocate(bytes int) []byte {
	if bytes >= longSize { // unlike Grow, make can be interrupted
		return make([]byte, (bytes+goPage-1)/goPage*goPage)
	}
	b := slices.Grow([]byte(nil), bytes)
	return b[:cap(b)]
}

// take returns a cell for so many bytes. draft is memory for it, or nil.
func (s *singles) take(bytes int, draft []byte) uint32 {
	cell := s.numbers.take()
	s.fit()
	*s.partners.at(cell) = 0
	switch size := pairedSize(bytes); {
	case s.memory != nil: // whole pages are never paired
		draft = s.memory.Take((max(bytes, len(draft)) + goPage - 1) / goPage * goPage)
	case size != 0:
		s.pair(cell, size)
		return cell
	case draft == nil:
		draft = allocate(bytes)
	}
	*s.cells.at(cell) = draft
	s.held += int64(len(draft))
	return cell
}

// pair gives a cell half of an allocation.
func (s *singles) pair(cell uint32, size int) {
	open := s.openPair(size)
	if open.half != nil {
		*s.cells.at(cell) = open.half
		*s.partners.at(cell) = open.first + 1
		*s.partners.at(open.first) = cell + 1
		*open = openPair{}
		return
	}
	both := make([]byte, 2*size)
	s.held += int64(len(both))
	*s.cells.at(cell) = both[:size:size]
	*s.partners.at(cell) = 0
	*open = openPair{half: both[size:], first: cell}
}

func (s *singles) openPair(size int) *openPair { return &s.open[(size-pairedFrom)/goPage] }

// give frees a cell. With moves, the cell from has this number from now on.
func (s *singles) give(cell uint32) (from uint32, moves bool) {
	s.release(cell)
	from, moves = s.numbers.give(cell)
	if moves {
		s.rename(from, cell)
	}
	s.fit()
	return from, moves
}

// release drops the allocation of a cell. Its partner gets a copy in another one.
func (s *singles) release(cell uint32) {
	size := len(*s.cells.at(cell))
	if s.memory != nil {
		s.memory.Give(*s.cells.at(cell))
	}
	*s.cells.at(cell) = nil
	if pairedSize(size) == 0 {
		s.held -= int64(size)
		return
	}
	s.held -= int64(2 * size)
	partner := *s.partners.at(cell)
	if partner == 0 {
		*s.openPair(size) = openPair{}
		return
	}
	content := *s.cells.at(partner - 1)
	s.pair(partner-1, size)
	copy(*s.cells.at(partner - 1), content)
}

func (s *singles) rename(from, to uint32) {
	memory := *s.cells.at(from)
	partner := *s.partners.at(from)
	*s.cells.at(from) = nil
	*s.cells.at(to) = memory
	*s.partners.at(to) = partner
	switch {
	case partner != 0:
		*s.partners.at(partner - 1) = to + 1
	case pairedSize(len(memory)) != 0:
		s.openPair(len(memory)).first = to
	}
}

func (s *singles) fit() {
	s.cells.fit(s.numbers.length)
	s.partners.fit(s.numbers.length)
}
