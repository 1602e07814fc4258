package tree

import (
	"encoding/binary"
	"math/bits"
)

// The keys in a leaf of a list or stream differ in only a few bytes. A packed leaf stores the other bytes once:
//
//	0x80 0x00  varying (4)  length of the pattern (1)  pattern  pairs
//
// The pattern is the beginning of a key. Bit i of varying, which is little-endian, says that byte i differs between keys. The pairs are
// those of any page, with short keys: the varying bytes, and all that follows the pattern. Short keys have the order of the whole ones, so
// a packed leaf is searched and changed without unpacking it. See docs/decisions/0099-pages.md.
const (
	packedMark = "\x80\x00" // no length of a key is encoded like this
	packedHead = len(packedMark) + 4 + 1
	maxPattern = 32
)

// pattern is what the keys of a leaf have in common. None of them is shorter than key.
type pattern struct {
	key     []byte
	varying uint32
}

func (p page) packed() bool {
	return len(p) > packedHead && string(p[:len(packedMark)]) == packedMark && int(p[packedHead-1]) <= min(maxPattern, len(p)-packedHead)
}

// start returns where the pairs of a leaf begin.
func (p page) start() int {
	if p.packed() {
		return packedHead + int(p[packedHead-1])
	}
	return 0
}

// pattern returns that of a packed leaf.
func (p page) pattern() pattern {
	key := p[packedHead:p.start()]
	return pattern{key, binary.LittleEndian.Uint32(p[len(packedMark):]) & (1<<len(key) - 1)}
}

// shared returns how many bytes a short key lacks.
func (pt pattern) shared() int { return len(pt.key) - bits.OnesCount32(pt.varying) }

// appendWhole appends the key for which a short one stands.
func (pt pattern) appendWhole(b, short []byte) []byte {
	start := len(b)
	b = append(b, pt.key...)
	for v := pt.varying; v != 0 && len(short) > 0; v &= v - 1 {
		b[start+bits.TrailingZeros32(v)], short = short[0], short[1:]
	}
	return append(b, short...)
}

// appendShort appends the short form of a key that fits the pattern, or of the beginning of such a key.
func (pt pattern) appendShort(b, key []byte) []byte {
	for v := pt.varying & (1<<len(key) - 1); v != 0; v &= v - 1 {
		b = append(b, key[bits.TrailingZeros32(v)])
	}
	return append(b, key[min(len(pt.key), len(key)):]...)
}

// match returns how many bytes of the pattern a key fits.
func (pt pattern) match(key []byte) (n int) {
	for n < len(pt.key) && n < len(key) && (key[n] == pt.key[n] || pt.varying>>n&1 != 0) {
		n++
	}
	return n
}

// find is [page.seek] for a leaf, which may be packed.
func (p page) find(key []byte) (r pair, before int, found bool) {
	start := p.start()
	if start == 0 {
		return p.seek(0, key)
	}
	pt, short := p.pattern(), make([]byte, 0, maxPattern)
	n := pt.match(key)
	if n == len(pt.key) {
		return p.seek(start, pt.appendShort(short, key))
	}
	// The key is before or behind all keys that begin with the same n bytes.
	if short = pt.appendShort(short, key[:n]); n < len(key) && key[n] > pt.key[n] {
		for len(short) > 0 && short[len(short)-1] == 0xff {
			short = short[:len(short)-1]
		}
		if len(short) == 0 {
			return p.read(len(p)), p.count(0), false
		}
		short[len(short)-1]++
	}
	r, before, _ = p.seek(start, short)
	return r, before, false
}

// wholeKey returns the key of a pair that was read from p.
func (s *scratch) wholeKey(p page, stored []byte) []byte {
	if !p.packed() {
		return stored
	}
	pt := p.pattern()
	return pt.appendWhole(s.take(pt.shared()+len(stored)), stored)
}

func (s *scratch) firstKey(p page) []byte { return s.wholeKey(p, p.read(p.start()).key) }

// without returns a copy of a leaf without the pairs between two offsets, or nil if no pair is left.
func (s *scratch) without(p page, from, to int) page {
	if from == p.start() && to == len(p) {
		return nil
	}
	return s.replace(p, from, to, nil)
}
