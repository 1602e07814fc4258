package opcodec

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// AppendMarks appends the encoded marks of all keys that a write may change. A write that names no keys
// changes nothing that anybody reads, except what a transaction has locked. A write that may concern any key or
// load lease has no marks at all. Neither has the commit of a [txnop.LockPrefixes].
func AppendMarks(h op.Hash, b []byte, o op.Op) []byte {
	switch o.Code() {
	case op.CodeSuspend, op.CodeStaged, op.CodeFlush, op.CodeSetClock, op.CodeOutdateLoads:
		return nil
	}
	if txnop.PrefixLockOf(o) != nil {
		return nil
	}
	named, ok := o.(op.Keyful)
	if !ok {
		return b
	}
	for i := range named.NumSlots() {
		if key := named.KeyAt(h, i); key != nil {
			b = binary.BigEndian.AppendUint16(b, uint16(op.MarkOf(h.SlotOf(key), key)))
		}
	}
	return b
}

// MayAdd reports whether an operation may add elements to the collection at key.
func MayAdd(o op.Op, key []byte) bool {
	switch o := o.(type) {
	case op.Element:
		verb := collection.Find(o.Name)
		return bytes.Equal(o.Key, key) && verb != nil && !verb.OnlyRemoves()
	case txnop.Series:
		return slices.ContainsFunc(o.Ops, func(part op.Op) bool { return MayAdd(part, key) })
	case txnop.Txn:
		return slices.ContainsFunc(o.Then, func(part op.Op) bool { return MayAdd(part, key) })
	}
	return false
}
