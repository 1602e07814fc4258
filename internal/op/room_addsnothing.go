package op

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
)

// AddsNothing reports whether an operation only removes or reads records, or is a step that deletes need. A node with a full disk takes
// those while it has a reserve. view calls read with the state that has a key, if that is possible now.
func AddsNothing(o Op, view func(key []byte, read func(View))) bool {
	all := func(ops ...Op) bool {
		return !slices.ContainsFunc(ops, func(part Op) bool { return !AddsNothing(part, view) })
	}
	switch o := o.(type) {
	case OpenSession, CloseSession, AbortTxn:
		return true
	case Attach: // the names of events, keys to delete, or elements on their way to a client
		return KindOf(o.Key) != PieceKind || prefixlock.IsList(o.Key)
	case Rewrite:
		shrinks := false
		view(o.Key, func(v View) { shrinks = o.shrinks(v) })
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
	return Has(o, MakesRoom) || Has(o, ReadOnly)
}
