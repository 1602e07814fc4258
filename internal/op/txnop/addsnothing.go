package txnop

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
)

// AddsNothing reports whether an operation only removes or reads records, or is a step that deletes need. A node with a full disk takes
// those while it has a reserve. view calls read with the state that has a key, if that is possible now.
func AddsNothing(o op.Op, view func(key []byte, read func(op.GroupView))) bool {
	all := func(ops ...op.Op) bool {
		return !slices.ContainsFunc(ops, func(part op.Op) bool { return !AddsNothing(part, view) })
	}
	switch o := o.(type) {
	case op.OpenSession, op.CloseSession, AbortTxn:
		return true
	case op.Attach: // the names of events, keys to delete, or elements on their way to a client
		return op.KindOf(o.Key) != op.PieceKind || prefixlock.IsList(o.Key)
	case op.Rewrite:
		shrinks := false
		view(o.Key, func(v op.GroupView) { shrinks = o.Shrinks(v) })
		return shrinks
	case Series:
		return all(o.Ops...)
	case Txn:
		return all(o.Then...) && all(o.Else...)
	case Once:
		return all(o.Txn)
	case Fenced:
		return all(o.Op)
	case Prepare:
		return all(o.Ops...)
	case Decide:
		return all(o.Ops...)
	}
	return op.Has(o, op.MakesRoom) || op.Has(o, op.ReadOnly)
}
