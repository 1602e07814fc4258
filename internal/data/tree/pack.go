package tree

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// This file decides when the leaves of a dense tree are packed, and where they are divided. leaf.go has their format. Replicas must make
// the same pages, so any change of these rules needs a feature level.

// leafBound is the bound of the leaves of a dense tree. With its key, a full leaf still fits into a power of two.
func (h *head) leafBound() int { return h.bound() - h.bound()/32 }

// packing finds the pattern of some pairs.
type packing struct {
	pattern
	pairs int
}

func (k *packing) add(key []byte) {
	if k.pairs++; k.pairs == 1 {
		k.key = key
	}
	k.key = k.key[:min(len(k.key), len(key), maxPattern)]
	k.varying &= 1<<len(k.key) - 1
	for i, b := range k.key {
		if b != key[i] {
			k.varying |= 1 << i
		}
	}
}

// saves returns by how many bytes the pairs shrink at least.
func (k *packing) saves() int { return max(k.pairs*k.shared()-packedHead-len(k.key), 0) }

// pack returns a plain leaf packed, unless that saves nothing.
func (s *scratch) pack(p page) page {
	var k packing
	for r := range p.pairs() {
		if k.add(r.key); k.shared() == 0 {
			break
		}
	}
	if k.saves() == 0 {
		return p
	}
	packed := binary.LittleEndian.AppendUint32(append(s.take(max(len(p)-k.saves(), 0)), packedMark...), k.varying)
	packed = append(append(packed, byte(len(k.key))), k.key...)
	var short [maxPattern]byte
	for r := range p.pairs() {
		packed = appendPair(packed, k.appendShort(short[:0], r.key), r.value)
	}
	return packed
}

// unpack returns any leaf as a plain one.
func (s *scratch) unpack(p page) page {
	if !p.packed() {
		return p
	}
	pt := p.pattern()
	plain := s.take(len(p) + p.count(0)*pt.shared())
	var key [maxPattern]byte
	for r := range p[p.start():].pairs() {
		plain = appendPair(plain, pt.appendWhole(key[:0], r.key), r.value)
	}
	return plain
}

// putDense returns the leaves that replace p when a pair takes the place of r, which is empty for a new key.
func (t *Tree) putDense(p page, r pair, key, value []byte) []page {
	s, parts, added := &t.scratch, reuse.Empty(t.parts[:]), r.from == r.to
	var next page
	if !p.packed() {
		if next = s.put(p, r, key, value); added && len(next) > t.bound()/4 { // a few keys would soon need another pattern
			next = s.pack(next)
		}
	} else if pt := p.pattern(); pt.match(key) == len(pt.key) {
		next = s.put(p, r, pt.appendShort(make([]byte, 0, maxPattern), key), value)
	} else {
		plain := s.unpack(p)
		at, _, _ := plain.seek(0, key)
		next = s.pack(s.put(plain, pair{from: at.from, to: at.from}, key, value))
	}
	// Growth at one end leaves a full leaf behind. That is copied, because storing pages may move the old ones.
	switch {
	case len(next) <= t.leafBound() || len(p) == 0:
		return append(parts, next)
	case added && r.from == len(p):
		return append(parts, s.replace(p, 0, 0, nil), s.put(nil, pair{}, key, value))
	case added && r.from == p.start():
		return append(parts, s.put(nil, pair{}, key, value), s.replace(p, 0, 0, nil))
	}
	return t.splitDense(parts, s.unpack(next))
}

// splitDense halves a plain leaf until its parts fit when they are packed, and appends them.
func (t *Tree) splitDense(parts []page, p page) []page {
	packed := t.scratch.pack(p)
	if len(packed) > t.leafBound() {
		if cut := p.cut(-1, 1); cut > 0 {
			return t.splitDense(t.splitDense(parts, p[:cut:cut]), p[cut:])
		}
	}
	return append(parts, packed)
}

// fillDense divides a plain leaf of any length into full packed ones, and a rest.
func (t *Tree) fillDense(p page) (parts []page) {
	if len(p) == 0 {
		return nil
	}
	from, k := 0, packing{}
	for r := range p.pairs() {
		if k.add(r.key); r.to-from-k.saves() > t.leafBound() && r.from > from {
			parts = append(parts, t.scratch.pack(p[from:r.from:r.from]))
			from, k = r.from, packing{}
			k.add(r.key)
		}
	}
	return append(parts, t.scratch.pack(p[from:]))
}
