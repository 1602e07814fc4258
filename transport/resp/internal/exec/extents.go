package exec

import (
	"bytes"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/op"
)

// This file finds the bytes of a large string that a commit must log.

// compareSize is how many bytes are compared at once. So many equal ones lie between two extents, which is more than an extent costs.
const compareSize = 64

// edit returns the operation that does the same as set, for a string of at least largeString bytes.
func (e *entry) edit(set op.Set) op.Op {
	o := op.Edit{
		Key: e.key, Length: int64(e.length()),
		TTL: set.TTL, Deadline: set.Deadline, KeepTTL: set.KeepTTL, Protect: set.Protect,
		Sticky: set.Lock, // a lock has at most op.MaxLockToken bytes
	}
	var old []byte
	if !e.stored.Tree && len(e.stored.Value) <= e.length() { // a key that was not read has version 0
		o.Base = e.stored.Version
		old = e.stored.Value
	}
	if !e.valued {
		for _, number := range slices.Sorted(maps.Keys(e.chunks)) {
			at := int(number) * chunkSize
			chunk := e.chunks[number].bytes[:min(chunkSize, e.editedLength-at)]
			o.Extents = appendDifferences(o.Extents, at, suffix(old, at), chunk)
		}
		return o
	}
	if e.edited() {
		set.Value = e.readPart(0, e.editedLength)
	} else if o.Base == 0 {
		return set
	}
	o.Extents = appendDifferences(nil, 0, old, set.Value)
	if op.WriteSize(o) > len(set.Value)/2 { // replicas would copy the old value for little gain
		return set
	}
	return o
}

// appendDifferences appends the extents in which next differs from old, with zeros behind old. Both begin at the position at.
func appendDifferences(extents []op.Extent, at int, old, next []byte) []op.Extent {
	same := func(from int) bool {
		block := next[from:min(from+compareSize, len(next))]
		if from+len(block) <= len(old) {
			return bytes.Equal(block, old[from:from+len(block)])
		}
		var padded [compareSize]byte
		copy(padded[:], suffix(old, from))
		return bytes.Equal(block, padded[:len(block)])
	}
	for from := 0; from < len(next); from += compareSize {
		if same(from) {
			continue
		}
		first := from
		for from < len(next) && !same(from) {
			from += compareSize
		}
		last := min(from, len(next)) - 1
		for next[first] == byteAt(old, first) {
			first++
		}
		for next[last] == byteAt(old, last) {
			last--
		}
		extents = append(extents, op.Extent{At: int64(at + first), Bytes: next[first : last+1]})
	}
	return extents
}

// byteAt returns 0 behind the end of b.
func byteAt(b []byte, at int) byte {
	if at < len(b) {
		return b[at]
	}
	return 0
}
