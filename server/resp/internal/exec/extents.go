package exec

import (
	"bytes"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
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
	if e.differences != nil && !e.edited() && !o.Protect {
		o.Base = e.differences.Base
		o.Extents = e.differences.Extents
		return o
	}
	var old []byte
	isFlat := !e.stored.Tree && !e.root.Tree && e.omitted == 0
	if e.paged || isFlat && len(e.stored.Value) <= e.length() { // a key that was not read has version 0
		o.Base = e.stored.Version
		old = e.stored.Value
	}
	if e.valued && e.edited() && e.isLongString() { // it may be sparse, so it is not assembled
		o.Base = 0
		o.Extents = appendDifferences(nil, 0, nil, e.Value)
	}
	if !e.valued || e.edited() && e.isLongString() {
		for _, number := range slices.Sorted(maps.Keys(e.chunks)) {
			at := int(number) * chunkSize
			chunk := e.chunks[number].bytes[:min(chunkSize, e.editedLength-at)]
			o.Extents = appendDifferences(o.Extents, at, e.baseOf(int(number)), chunk)
		}
		return o
	}
	fitsSet := e.length() <= e.tx.limits.MaxValue
	if e.edited() {
		set.Value = e.assemble()
	} else if o.Base == 0 && fitsSet {
		return set
	}
	o.Extents = appendDifferences(nil, 0, old, set.Value)
	if fitsSet && txnop.WriteSize(o) > len(set.Value)/2 { // replicas would copy the old value for little gain
		return set
	}
	return o
}

// compareWithStored returns how Value differs from the string in pages that it replaces. It returns nil if the transaction has not read
// such a string, or if the commit should log all of Value.
func (e *entry) compareWithStored() *op.Edit {
	const window = 256 << 10
	if !e.root.Tree || len(e.Value) < e.root.Length() {
		return nil
	}
	o := op.Edit{Base: e.root.Version}
	stored := make([]byte, window)
	for at := 0; at < len(e.Value); at += window {
		next := e.Value[at:min(at+window, len(e.Value))]
		e.readStored(at, stored[:len(next)])
		o.Extents = appendDifferences(o.Extents, at, stored[:len(next)], next)
	}
	if txnop.WriteSize(o) > len(e.Value)/2 {
		return nil
	}
	return &o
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
