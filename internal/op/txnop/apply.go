package txnop

import "github.com/ringraft/ringraft/internal/op"

// ApplyWrite applies a write that is no part of another one.
func ApplyWrite(s op.State, o op.Write) op.Result {
	if refits(o) {
		if group, inLog := s.(op.Group); inLog {
			group.SpareSessions()
		}
	}
	if overdraft := OverdraftOf(o); overdraft != op.NoOverdraft {
		return applyOverdrawn(s, o, overdraft)
	}
	return applyWithinQuotas(s, o)
}

func applyWithinQuotas(s op.State, o op.Write) op.Result {
	if q, ok := op.QuotasOf(s); ok && op.Has(o, op.InTxn) {
		if err := op.CheckQuotas(s, q, []op.Op{o}); err != nil {
			return op.Fail(err)
		}
	}
	return o.Apply(s)
}

// runAlone is run for an operation that is no part of a transaction.
func runAlone(s op.State, o op.Op) op.Result {
	if write, ok := o.(op.Write); ok {
		return ApplyWrite(s, write)
	}
	return op.Run(s, o)
}
