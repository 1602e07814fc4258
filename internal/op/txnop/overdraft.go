package txnop

import (
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// OverdraftOf returns the overdraft of an operation.
func OverdraftOf(o op.Op) op.Overdraft {
	switch o := o.(type) {
	case op.Set:
		kind := op.KindOf(o.Key)
		return fullIf(kind == op.FunctionKind || kind == op.WatchKind && o.Rationed) // both have a limit of their own
	case op.Element:
		return fullIf(addsNoElements(o.Name))
	case op.Replace:
		return fullIf(o.Removes())
	case op.Delete, op.Expire, op.Pop, op.Requeue, op.Get, op.GetRange, op.Stat, op.Elements:
		return op.FullOverdraft
	case Txn:
		return overdraftOfAll(o.Compares, o.Then, o.Else)
	case Prepare:
		return overdraftOfAll(o.Compares, o.Ops)
	case Decide:
		return overdraftOfAll(o.Compares, o.Ops)
	case Fenced:
		return OverdraftOf(o.Op)
	}
	return op.NoOverdraft
}

func fullIf(condition bool) op.Overdraft {
	if condition {
		return op.FullOverdraft
	}
	return op.NoOverdraft
}

func addsNoElements(name []byte) bool {
	switch string(name) {
	case "xreadgroup", "xclaim", "xautoclaim", "xgroup|setid", "hexpire", "hpexpire", "hexpireat", "hpexpireat", "hpersist", "hash|end":
		return true
	}
	verb := collection.Find(name)
	return verb != nil && verb.OnlyRemoves()
}

// overdraftOfAll returns the overdraft of a transaction. Unless its operations tell, only the node that has run its commands knows.
func overdraftOfAll(compares []op.Compare, branches ...[]op.Op) op.Overdraft {
	for _, branch := range branches {
		for _, o := range branch {
			if OverdraftOf(o) != op.FullOverdraft {
				return ticketOf(compares).Overdraft
			}
		}
	}
	return op.FullOverdraft
}

// applyOverdrawn is [ApplyWrite] for a write with an overdraft.
func applyOverdrawn(s op.State, o op.Write, overdraft op.Overdraft) op.Result {
	state, overdraws := s.(op.Group)
	if !overdraws || !s.Switches().Routine {
		return applyWithinQuotas(s, o)
	}
	outer := state.SetOverdraft(overdraft)
	defer state.SetOverdraft(outer)
	if q, isRuled := op.QuotasOf(s); overdraft == op.SmallOverdraft && !isRuled && !s.Fits(0) { // under rules, the rehearsal looks at this
		txn, _ := txnOf(o)
		if op.NetGrowth(s, q, txn.Then) < 0 {
			state.SetOverdraft(op.FullOverdraft)
		}
	}
	return applyWithinQuotas(s, o)
}

// refits reports whether a write may bring back keys that have filled the group before. Then its own session must not take their room.
// A Finish does not tell what it stores.
func refits(o op.Write) bool {
	var ops []op.Op
	switch o := o.(type) {
	case op.Replace, Finish:
		return true
	case Txn:
		ops = o.Then
	case Prepare:
		ops = o.Ops
	case Decide:
		ops = o.Ops
	}
	return len(ops) > 0 && ops[0].Code() == op.CodeReplace
}
