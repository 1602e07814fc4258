package txnop

import "github.com/ringraft/ringraft/internal/op"

// AbortTxn aborts a transaction that is not decided yet, for example because its coordinator has
// died. Then the caller can start again. Result: Number is the Outcome, which is final. Send it
// within TxnLateness after the transaction: a commit that is older may be forgotten, and would seem
// to be aborted. For as long after a reset of the group, the outcome is Undecided.
type AbortTxn struct {
	ID   []byte
	Home uint16 // the slot whose group decides: the least of the transaction's
}

func (AbortTxn) Code() op.Code               { return op.CodeAbortTxn }
func (AbortTxn) NumSlots() int               { return 1 }
func (o AbortTxn) Slot(int) uint16           { return o.Home }
func (o AbortTxn) Check(op.Limits) *op.Error { return op.Attempt{ID: o.ID, Home: o.Home}.Check() }
func (o AbortTxn) AppendTo(b []byte) []byte {
	return op.AppendUint(op.AppendBytes(b, o.ID), uint64(o.Home))
}
func decodeAbortTxn(r *op.Decoder) op.Op { return AbortTxn{ID: r.Bytes("id"), Home: r.Slot("home")} }

// Apply decides, unless that has been done.
func (o AbortTxn) Apply(s op.State) op.Result {
	if err := o.Check(op.Limits{}); err != nil {
		return op.Fail(err) // a log must not hold it
	}
	d, ok := s.Decision(o.ID)
	if !ok && op.ResetAfter(s, attemptTime(s)-op.TxnLateness) {
		return op.Result{Number: int64(op.Undecided)}
	}
	if !ok {
		d = op.Decision{
			Attempt: op.Attempt{ID: o.ID, Home: o.Home, Deadline: s.Now()},
			Outcome: op.Aborted, Ends: s.Now() + op.DecisionTTL,
		}
		if err := s.Decide(d); err != nil {
			return op.Fail(err)
		}
	}
	return op.Result{Number: int64(d.Outcome)}
}
