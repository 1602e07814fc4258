package opcodec

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Write returns a copy of o with compressed strings, or false if there are none. Only a leader may call it, behind all checks: Check
// refuses the result.
func Write(c op.Compressor, o op.Op) (_ op.Op, changed bool) {
	switch o := o.(type) {
	case op.Set:
		return c.Set(o)
	case op.MSet:
		return c.MSet(o)
	case op.Replace:
		return c.Replace(o)
	case op.Attach:
		return piece(c, o)
	case txnop.Series:
		o.Ops, changed = all(c, o.Ops)
		return op.IfChanged(o, changed)
	case txnop.Txn:
		o, changed = txn(c, o)
		return op.IfChanged(o, changed)
	case txnop.Once:
		o.Txn, changed = txn(c, o.Txn)
		return op.IfChanged(o, changed)
	case txnop.Prepare:
		o.Ops, changed = all(c, o.Ops)
		return op.IfChanged(o, changed)
	case txnop.Decide:
		o.Ops, changed = all(c, o.Ops)
		return op.IfChanged(o, changed)
	case txnop.Fenced:
		o.Op, changed = Write(c, o.Op)
		return op.IfChanged(o, changed)
	}
	return nil, false
}

func all(c op.Compressor, ops []op.Op) (result []op.Op, changed bool) {
	result = ops
	for i, o := range ops {
		next, shrunk := Write(c, o)
		if !shrunk {
			continue
		}
		if !changed {
			result = slices.Clone(ops)
			changed = true
		}
		result[i] = next
	}
	return result, changed
}

func txn(c op.Compressor, o txnop.Txn) (_ txnop.Txn, changed bool) {
	var inThen, inElse bool
	o.Then, inThen = all(c, o.Then)
	o.Else, inElse = all(c, o.Else)
	return o, inThen || inElse
}

// piece compresses the strings of a piece with whole operations.
func piece(c op.Compressor, o op.Attach) (op.Op, bool) {
	if !o.WholeOps {
		return nil, false
	}
	ops, err := allDecoders.List(o.Value)
	if err != nil { // the group will refuse the transaction
		return nil, false
	}
	ops, changed := all(c, ops)
	if !changed {
		return nil, false
	}
	shrunk := op.Attach{Key: o.Key}
	for _, inner := range ops {
		shrunk.Value = op.Append(shrunk.Value, inner)
	}
	return shrunk, true
}
