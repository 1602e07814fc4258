package opcodec

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// EachPart visits the operations that o contains, in all branches and at any depth. If it is no container, EachPart visits o itself.
func EachPart(o op.Op, visit func(op.Op)) {
	var parts [2][]op.Op
	switch o := o.(type) {
	case txnop.Txn:
		parts = [2][]op.Op{o.Then, o.Else}
	case txnop.Once:
		parts = [2][]op.Op{o.Txn.Then, o.Txn.Else}
	case txnop.Prepare:
		parts[0] = o.Ops
	case txnop.Decide:
		parts[0] = o.Ops
	case txnop.Series:
		parts[0] = o.Ops
	case txnop.Fenced:
		parts[0] = []op.Op{o.Op}
	default:
		visit(o)
	}
	for _, list := range parts {
		for _, part := range list {
			EachPart(part, visit)
		}
	}
}
