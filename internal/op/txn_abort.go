package op

// AbortTxn aborts a transaction that is not decided yet, for example because its coordinator has
// died. Then the caller can start again. Result: Number is the Outcome, which is final. Send it
// within TxnLateness after the transaction: a commit that is older may be forgotten, and would seem
// to be aborted. For as long after a reset of the group, the outcome is Undecided.
type AbortTxn struct {
	ID   []byte
	Home uint16 // the slot whose group decides: the least of the transaction's
}

func (AbortTxn) Code() Code                 { return CodeAbortTxn }
func (AbortTxn) NumSlots() int              { return 1 }
func (o AbortTxn) Slot(int) uint16          { return o.Home }
func (o AbortTxn) Check(Limits) *Error      { return Attempt{ID: o.ID, Home: o.Home}.check() }
func (o AbortTxn) AppendTo(b []byte) []byte { return appendUint(appendBytes(b, o.ID), uint64(o.Home)) }
func (r *reader) abortTxn() Op              { return AbortTxn{ID: r.bytes("id"), Home: r.slot("home")} }

// Apply decides, unless that has been done.
func (o AbortTxn) Apply(s State) Result {
	if err := o.Check(Limits{}); err != nil {
		return Fail(err) // a log must not hold it
	}
	d, ok := s.Decision(o.ID)
	if !ok && resetAfter(s, attemptTime(s)-TxnLateness) {
		return Result{Number: int64(Undecided)}
	}
	if !ok {
		d = Decision{
			Attempt: Attempt{ID: o.ID, Home: o.Home, Deadline: s.Now()},
			Outcome: Aborted, Ends: s.Now() + DecisionTTL,
		}
		if err := s.Decide(d); err != nil {
			return Fail(err)
		}
	}
	return Result{Number: int64(d.Outcome)}
}
