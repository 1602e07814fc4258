package op

// EndTxns tells a home group that transactions have ended in all their groups. Of each, the group only remembers the outcome, for clients
// that have lost the answer. See docs/decisions/0011-cross-group-transactions.md.
type EndTxns struct{ Txns []EndedTxn }

// EndedTxn is a transaction that no group has to do anything for.
type EndedTxn struct {
	ID      []byte
	Home    uint16 // the slot whose group decides
	Outcome Outcome
}

// MaxEndedTxns is the maximum number of transactions in an EndTxns.
const MaxEndedTxns = 1024

func (EndTxns) Code() Code          { return CodeEndTxns }
func (o EndTxns) NumSlots() int     { return len(o.Txns) }
func (o EndTxns) Slot(i int) uint16 { return o.Txns[i].Home }

func (o EndTxns) Check(Limits) *Error {
	if len(o.Txns) == 0 || len(o.Txns) > MaxEndedTxns {
		return Invalid("transactions", "are %d; an operation has 1 to %d", len(o.Txns), MaxEndedTxns)
	}
	for _, t := range o.Txns {
		if err := (Attempt{ID: t.ID, Home: t.Home}).Check(); err != nil {
			return err
		}
		if t.Outcome != Committed && t.Outcome != Aborted {
			return Invalid("outcome", "is %d; a transaction that has ended is committed or aborted", t.Outcome)
		}
	}
	return nil
}

func (o EndTxns) AppendTo(b []byte) []byte {
	return AppendList(b, o.Txns, func(b []byte, t EndedTxn) []byte {
		return AppendUint(AppendUint(AppendBytes(AppendArray(b, 3), t.ID), uint64(t.Home)), uint64(t.Outcome))
	})
}

// Apply remembers the outcomes.
func (o EndTxns) Apply(s State) Result {
	if err := o.Check(Limits{}); err != nil {
		return Fail(err) // a log must not hold it
	}
	for _, t := range o.Txns {
		s.EndTxn(t)
	}
	return Result{}
}
