package tree

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/sys/longcopy"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// scratch is memory that a tree uses again after [Tree.Reopen]. Without it, each change would allocate a page per level.
type scratch struct {
	block []byte
	spill []byte // the rest of an allocation for keys that do not fit into block
	asked int    // bytes since the last reset, also those that did not fit
}

// maxScratch is how many bytes a tree keeps.
const maxScratch = 64 << 10

// take returns an empty slice with room for n bytes.
func (s *scratch) take(n int) []byte {
	from := s.asked
	if s.asked = min(from+n, maxScratch+1); s.asked > len(s.block) {
		return s.allocate(n)
	}
	return s.block[from:from:s.asked]
}

// allocate lets short slices share an allocation. A long range over packed leaves takes one for each key.
func (s *scratch) allocate(n int) (b []byte) {
	if n > maxPattern {
		return make([]byte, 0, n)
	}
	if len(s.spill) <= n {
		s.spill = make([]byte, min(s.asked, 1<<10))
	}
	b, s.spill = s.spill[:0:n], s.spill[n:]
	return b
}

func (s *scratch) reset() {
	if reuse.Poisoning {
		reuse.Poison(s.block[:min(s.asked, len(s.block))])
	}
	if len(s.block) < min(s.asked, maxScratch) {
		s.block = make([]byte, min(2*s.asked, maxScratch))
	}
	s.asked = 0
}

// Scratch returns an empty slice with room for n bytes. It is valid until [Tree.Reopen].
func (t *Tree) Scratch(n int) []byte { return t.scratch.take(n) }

// replace returns a copy of a page with other bytes from from to to.
func (s *scratch) replace(p page, from, to int, by page) page {
	next := s.take(len(p) - (to - from) + len(by))
	next = longcopy.Append(next, p[:from])
	next = longcopy.Append(next, by)
	return longcopy.Append(next, p[to:])
}

// put returns a copy of a page with another pair in the place of r.
func (s *scratch) put(p page, r pair, key, value []byte) page {
	next := s.take(len(p) - (r.to - r.from) + len(key) + len(value) + 2*binary.MaxVarintLen32)
	next = longcopy.Append(next, p[:r.from])
	return longcopy.Append(appendPair(next, key, value), p[r.to:])
}
