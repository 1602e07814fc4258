package writes

import (
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// This file keeps one prefix lock from following the other while writers wait. See package lockturns.

// checkTurn notes a write that meets a prefix lock, and refuses a lock while it is the turn of such writes.
func (w *Writer) checkTurn(o op.Op) *op.Error {
	held := w.Group.FSM.PrefixLocks()
	lock, locks := o.(txnop.LockPrefixes)
	switch {
	case locks && !w.admitLock(lock, held):
		return &op.Error{Kind: op.KindLocked, Message: "writers have their turn after another script or transaction has locked the same prefix"}
	case !locks && len(held) > 0 && txnop.PrefixLockOf(o) == nil && !isReadOnlyTxn(o):
		w.turns.NoteWrite(w.Group.Hash.Keys(o), held, time.Now())
	}
	return nil
}

// admitLock takes a release with prefixes for the question whether they could be locked.
func (w *Writer) admitLock(o txnop.LockPrefixes, held []prefixlock.Lock) bool {
	if len(o.Prefixes) == 0 {
		return true
	}
	wanted := prefixlock.Lock{Key: o.Key(), Prefixes: o.Prefixes}
	if o.Release {
		return w.turns.Allows(wanted, held, time.Now())
	}
	return w.turns.Admit(wanted, held, time.Now())
}

func isReadOnlyTxn(o op.Op) bool {
	txn, isTxn := o.(txnop.Txn)
	return isTxn && len(txn.Else) == 0 && !slices.ContainsFunc(txn.Then, func(part op.Op) bool { return !op.Has(part, op.ReadOnly) })
}
