package txnop

import "github.com/ringraft/ringraft/internal/op"

// Decide decides a transaction in its home group. To commit, it does the group's own
// part at once, if that is possible. The first decision stands. Result: Number is the
// [op.Outcome] of this attempt, Results those of the operations. With an error or Unmet,
// nothing is decided, and a repeat that is still on its way may decide. The outcome
// is Undecided only if a reset may have taken the decision.
type Decide struct {
	Attempt      op.Attempt
	Commit       bool
	Compares     []op.Compare
	Ops          []op.Op
	Participants []uint16 // one slot of each other group that has a part
	Payload      int64    // bytes of their results, which the transaction's answer holds too
}

func (Decide) Code() op.Code   { return op.CodeDecide }
func (o Decide) part() Txn     { return Txn{Compares: o.Compares, Then: o.Ops} }
func (o Decide) NumSlots() int { return 1 + o.part().NumSlots() }

func (o Decide) Slot(int) uint16 { return o.Attempt.Home }

// KeyAt returns the keys of the group's own part. The home slot comes without one.

func (o Decide) KeyAt(h op.Hash, i int) []byte {
	if i == 0 {
		return nil
	}
	return o.part().KeyAt(h, i-1)
}

// lacks: a commit writes the group's own part, so it needs room on the disk.
func (o Decide) Lacks() op.Traits {
	if o.Commit {
		return op.OnFullDisk
	}
	return 0
}

// Check refuses what no part of a transaction can be.
func (o Decide) Check(l op.Limits) *op.Error {
	if err := o.Attempt.Check(); err != nil || o.part().NumSlots() == 0 {
		return err
	}
	return o.part().Check(l)
}

func (o Decide) AppendTo(b []byte) []byte {
	b = appendCompares(op.AppendBool(o.Attempt.AppendTo(b), o.Commit), o.Compares)
	return op.AppendInt(op.AppendSlots(appendOps(b, o.Ops), o.Participants), o.Payload)
}

func decodeDecide(r *op.Decoder) op.Op {
	return Decide{
		Attempt: r.Attempt(), Commit: r.Bool("commit"), Compares: r.Compares(), Ops: decodeOps(r, "operations"),
		Participants: r.Participants(), Payload: r.Int("payload"),
	}
}

// Apply decides, unless that has been done.
func (o Decide) Apply(s op.State) op.Result {
	if err := o.Attempt.Check(); err != nil {
		return op.Fail(err) // a log must not hold it
	}
	now := attemptTime(s)
	d, ok := s.Decision(o.Attempt.ID)
	switch {
	case ok:
		return d.AnswerTo(o.Attempt)
	case o.Attempt.MayBeForgotten(s):
		return o.answerForgotten()
	case !o.Commit:
		return o.abort(s)
	case now > o.Attempt.Deadline: // and so it stays: there is no need of a record
		return op.Result{Number: int64(op.Aborted)}
	}
	if err := o.Attempt.Timely(now); err != nil {
		return op.Fail(err)
	}
	return o.commit(s)
}

// abort keeps the decision, also past the deadline, for those who ask; only before is
// it needed.
func (o Decide) abort(s op.State) op.Result {
	now := attemptTime(s)
	if err := o.Attempt.Timely(now); err != nil && now <= o.Attempt.Deadline {
		return op.Fail(err)
	}
	d := op.Decision{Attempt: o.Attempt, Outcome: op.Aborted, Ends: max(now, o.Attempt.Deadline) + op.DecisionTTL}
	if err := s.Decide(d); err != nil && now <= o.Attempt.Deadline {
		return op.Fail(err)
	}
	return d.AnswerTo(o.Attempt)
}

// commit does the group's own part. The rehearsal leaves room for the decision, which
// is kept before the part is done, since it can be refused, and again with its answer.
func (o Decide) commit(s op.State) op.Result {
	if res, ok := o.part().open(s); !ok {
		return res
	}
	if err := o.rehearse(s); err != nil {
		return op.Fail(err)
	}
	d := op.Decision{Attempt: o.Attempt, Outcome: op.Committed, Participants: o.Participants}
	if len(d.Participants) == 0 {
		d.Ends = o.Attempt.Deadline + op.DecisionTTL
	}
	if err := s.Decide(d); err != nil {
		return op.Fail(err)
	}
	d.Answer = op.Result{Results: op.RunTogether(s, o.Ops, quiet(o.Compares))}
	if err := s.Decide(d); err != nil {
		return op.Fail(err) // never: a decision that is there already is not refused
	}
	return d.AnswerTo(o.Attempt)
}

// rehearse returns why the group's own part would fail, or nil.
func (o Decide) rehearse(s op.State) *op.Error {
	if err := op.WithinQuotas(s, o.Ops); err != nil {
		return err
	}
	if quiet(o.Compares) && op.Succeed(s, o.Ops, decisionRoom) {
		return nil
	}
	payload, err := op.TryAll(s, o.Ops, decisionRoom)
	if err == nil && o.Payload+int64(payload) > op.MaxPayload {
		err = op.ErrAnswerTooLarge()
	}
	return err
}

// decisionRoom is more bytes than a decision takes beside its answer.
const decisionRoom = 4 << 10

// Forget tells the home group that all participants of a committed attempt have
// finished.
type Forget struct{ Attempt op.Attempt }

func (Forget) Code() op.Code               { return op.CodeForget }
func (Forget) NumSlots() int               { return 1 }
func (o Forget) Slot(int) uint16           { return o.Attempt.Home }
func (o Forget) Check(op.Limits) *op.Error { return o.Attempt.Check() }
func (o Forget) AppendTo(b []byte) []byte  { return o.Attempt.AppendTo(b) }
func decodeForget(r *op.Decoder) op.Op     { return Forget{Attempt: r.Attempt()} }

// Apply keeps of the decision only its outcome, for a while.
func (o Forget) Apply(s op.State) op.Result {
	d, ok := s.Decision(o.Attempt.ID)
	if !ok || !d.Attempt.Same(o.Attempt) || d.Ends != 0 {
		return op.Result{}
	}
	d.Participants, d.Answer = nil, op.Result{}
	d.Ends = max(s.Now(), d.Attempt.Deadline) + op.DecisionTTL
	return op.Fail(s.Decide(d))
}

// GetTxn reads what became of a transaction. Result: Number is the Outcome. A forgotten or unknown
// transaction is Undecided, too.
type GetTxn struct {
	ID   []byte
	Home uint16 // the slot whose group decides: the least of the transaction's
}

func (GetTxn) Code() op.Code               { return op.CodeGetTxn }
func (GetTxn) NumSlots() int               { return 1 }
func (o GetTxn) Slot(int) uint16           { return o.Home }
func (o GetTxn) Check(op.Limits) *op.Error { return op.Attempt{ID: o.ID, Home: o.Home}.Check() }
func (o GetTxn) AppendTo(b []byte) []byte {
	return op.AppendUint(op.AppendBytes(b, o.ID), uint64(o.Home))
}
func decodeGetTxn(r *op.Decoder) op.Op { return GetTxn{ID: r.Bytes("id"), Home: r.Slot("home")} }

func (o GetTxn) Read(v op.View) op.Result {
	d, _ := v.Decision(o.ID)
	return op.Result{Number: int64(d.Outcome)}
}

func decodeEndTxns(r *op.Decoder) op.Op {
	var o op.EndTxns
	for range r.List("transactions", op.MaxEndedTxns) {
		r.Tuple("transaction", 3)
		o.Txns = append(o.Txns, op.EndedTxn{ID: r.Bytes("id"), Home: r.Slot("home"), Outcome: op.Outcome(r.Uint("outcome"))})
	}
	return o
}
