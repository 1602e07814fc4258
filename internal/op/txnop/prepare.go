package txnop

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/op"
)

// Prepare locks the keys of a group's part in an attempt, judges the compares, and
// keeps what the operations will leave. Result: Results are those of the operations,
// without versions. With Unmet, an error, or past the deadline nothing is kept. A repeat
// gets the first answer.
type Prepare struct {
	Attempt  op.Attempt
	Compares []op.Compare
	Ops      []op.Op
	// Lean lets the group keep no copy of a value whose deadline alone changes. It needs the feature level [op.LeanParts].
	Lean bool
}

func (Prepare) Code() op.Code   { return op.CodePrepare }
func (o Prepare) part() Txn     { return Txn{Compares: o.Compares, Then: o.Ops} }
func (o Prepare) NumSlots() int { return o.part().NumSlots() }

func (o Prepare) KeyAt(h op.Hash, i int) []byte { return o.part().KeyAt(h, i) }

func (o Prepare) Check(l op.Limits) *op.Error {
	if o.Lean && !l.Facts().LeanParts {
		return l.Takes(&op.Spec{Name: "a lean part", Since: op.LeanParts})
	}
	return cmp.Or(o.Attempt.Check(), o.part().Check(l))
}

func (o Prepare) AppendTo(b []byte) []byte {
	return appendOps(appendCompares(o.Attempt.AppendOfPart(b, o.Lean), o.Compares), o.Ops)
}

func decodePrepare(r *op.Decoder) op.Op {
	attempt, lean := r.AttemptOfPart()
	return Prepare{Attempt: attempt, Lean: lean, Compares: r.Compares(), Ops: decodeOps(r, "operations")}
}

func (o Prepare) Apply(s op.State) op.Result {
	if err := o.Attempt.Check(); err != nil || o.NumSlots() == 0 {
		return op.Fail(op.Invalid("attempt", "has no part here, or none at all: %v", err)) // a log must not hold it
	}
	switch p, ok := s.Part(o.Attempt); {
	case ok && p.Finished:
		return op.Fail(op.Unavailable("the attempt has ended"))
	case ok:
		return p.Answer
	}
	if err := o.Attempt.Timely(attemptTime(s)); err != nil {
		return op.Fail(err)
	}
	if res, ok := o.part().open(s); !ok {
		return res
	}
	if heldBack(s) {
		return op.Fail(&op.Error{Kind: op.KindLocked, Message: "a restore ends, and transactions over several groups wait for a moment"})
	}
	p, err := o.rehearse(s)
	if err == nil {
		err = s.Prepare(p)
	}
	if err != nil {
		return op.Fail(err)
	}
	return p.Answer
}

// rehearse runs the operations without changing a record, and returns the part. That is valid until the next change.
func (o Prepare) rehearse(s op.State) (op.Part, *op.Error) {
	effects, results, err := op.EffectsOf(s, o.Ops, quiet(o.Compares), o.Lean)
	if err != nil {
		return op.Part{}, err
	}
	return op.Part{Attempt: o.Attempt, Lean: o.Lean, Keys: op.Distinct(s.SlotHash().Keys(o)), Effects: effects, Answer: op.Result{Results: results}}, nil
}

// open judges the compares of a transaction without other operations to choose. If it
// can't go on, ok is false and res the answer.
func (o Txn) open(s op.State) (res op.Result, ok bool) {
	for i := 0; i < o.NumSlots() && s.NumLocked() > 0; i++ {
		if key := o.KeyAt(s.SlotHash(), i); s.Locked(key) {
			return op.Fail(op.Locked(key)), false
		}
	}
	if s.(op.Group).HasPrefixLocks() {
		if key := s.(op.Group).PrefixLockOn(o); key != nil {
			return op.Fail(op.Locked(key)), false
		}
	}
	if err := CheckDictionaries(s, o); err != nil {
		return op.Fail(err), false
	}
	if _, unmet := o.choose(s); unmet {
		return o.unmet(s), false
	}
	return op.Result{}, true
}

// Finish ends a group's part in an attempt as the home group has decided. Result: Items
// tell the versions of what was written. A repeat gets the same answer until the
// deadline, unless the part is forgotten.
type Finish struct {
	Attempt op.Attempt
	OnSlot  uint16 // one of the part's
	Commit  bool
	// Forget says that no Prepare of the part can arrive any more. Then the group keeps nothing of the part.
	Forget bool
	// Unknown says that a reset of the home group may have taken the decision. The keys that the part would write are removed. Commit and
	// Forget mean nothing then.
	Unknown bool
	// AllRemovals goes with Unknown. The keys that the part's prefix lock has listed are removed too, and so are the load leases that the
	// part would end. It needs feature level [op.LostRemovals].
	AllRemovals bool
}

func (Finish) Code() op.Code     { return op.CodeFinish }
func (Finish) NumSlots() int     { return 1 }
func (o Finish) Slot(int) uint16 { return o.OnSlot }

func (o Finish) Check(l op.Limits) *op.Error {
	if o.AllRemovals && !l.Facts().LostRemovals {
		return op.Invalid("commit", "is [nil]; that needs feature level %d", op.LostRemovals)
	}
	return o.Attempt.Check()
}

func (o Finish) AppendTo(b []byte) []byte {
	b = op.AppendUint(o.Attempt.AppendTo(b), uint64(o.OnSlot))
	if o.Unknown {
		if o.AllRemovals { // [nil]
			b = op.AppendArray(b, 1)
		}
		return append(b, op.EncodedNil)
	}
	if o.Forget { // [commit]
		b = op.AppendArray(b, 1)
	}
	return op.AppendBool(b, o.Commit)
}

func decodeFinish(r *op.Decoder) op.Op {
	o := Finish{Attempt: r.Attempt(), OnSlot: r.Slot("slot")}
	wrapped := r.Wrapped()
	if wrapped {
		r.Tuple("commit", 1)
	}
	o.Unknown = r.Null()
	if o.Unknown {
		o.AllRemovals = wrapped
		return o
	}
	o.Forget = wrapped
	o.Commit = r.Bool("commit")
	return o
}

// Apply finishes the part. Of one that is unknown there is nothing to do.
func (o Finish) Apply(s op.State) op.Result {
	switch p, ok := s.Part(o.Attempt); {
	case !ok:
		return op.Result{}
	case p.Finished:
		return p.Answer
	case o.Unknown:
		o.removeWritten(s, p)
		return op.Result{}
	}
	return op.Result{Items: s.Finish(o.Attempt, o.Commit, o.Forget)}
}

// attemptTime returns the time by which the deadlines of attempts are judged.
func attemptTime(v op.View) int64 { return max(v.Now(), v.Clock().Fence) }
