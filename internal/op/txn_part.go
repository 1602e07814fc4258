package op

import (
	"fmt"
	"slices"
)

// Transactions is what a group keeps of transactions over several groups. What it
// returns must not be changed.
type Transactions interface {
	// Locked reports whether a part that is prepared has locked key.
	Locked(key []byte) bool
	// NumLocked returns how many keys are locked.
	NumLocked() int
	// Part returns what is kept of an attempt that the group has a part in.
	Part(a Attempt) (Part, bool)
	// Prepare keeps a copy of a new part and locks its keys. It makes the copy before it changes any record.
	Prepare(p Part) *Error
	// Finish does the effects of a part that is prepared, or drops them, and unlocks
	// its keys. The items tell the versions of what was written. With forget, nothing is kept of the part.
	Finish(a Attempt, commit, forget bool) []Item
	// Decide keeps a new decision, or a changed one.
	Decide(d Decision) *Error
	// EndTxn keeps only the outcome of a transaction.
	EndTxn(t EndedTxn)
}

// Part is what a group keeps of its part in an attempt: first what it has prepared, and
// from Finish until the deadline only that it has finished.
type Part struct {
	Attempt  Attempt
	Finished bool
	Lean     bool     // see txnop.Prepare. Its values count only once towards the limit
	Keys     [][]byte // locked: compared, read or written
	Effects  []Effect // on some of Keys
	Answer   Result   // to whoever repeats the last request
}

// Effect is what a transaction leaves at a key: Record, but for its version, or nothing.
type Effect struct {
	Key     []byte
	Removes bool
	Amends  bool // the key keeps its value, and gets only the deadline and the protection of Record
	Record  Record
}

// MaxEffects is how many keys and pages a transaction can name.
const MaxEffects = 1 << 21

// AppendTo appends [attempt, finished, [key…], [[key, removes, value, deadline, protected]…], answer]. The value of an
// effect that amends is nil.
func (p Part) AppendTo(b []byte) []byte {
	size := BytesOf(p.Keys) + 3*len(p.Keys)
	for i := range p.Effects {
		size += len(p.Effects[i].Key) + len(p.Effects[i].Record.Value) + PartCost/2
	}
	b = slices.Grow(b, size)
	b = AppendBool(p.Attempt.AppendOfPart(AppendArray(b, 5), p.Lean), p.Finished)
	b = AppendArray(AppendKeys(b, p.Keys), len(p.Effects))
	for _, e := range p.Effects {
		b = AppendBool(AppendBytes(AppendArray(b, 5), e.Key), e.Removes)
		if e.Amends {
			b = append(b, EncodedNil)
		} else {
			b = AppendValue(b, e.Record.Value, e.Record.Compressed)
		}
		b = AppendInt(b, e.Record.Deadline)
		b = appendProtection(b, &e.Record)
	}
	return p.Answer.AppendTo(b)
}

// DecodePart returns the part that b holds. It aliases b.
func DecodePart(b []byte) (Part, error) {
	r := NewDecoder(b)
	r.Tuple("part", 5)
	attempt, lean := r.AttemptOfPart()
	p := Part{Attempt: attempt, Lean: lean, Finished: r.Bool("finished"), Keys: r.KeysUpTo(2 * MaxTxnList)}
	const least = 8 // bytes of an effect
	n := r.array("effects")
	for p.Effects = slices.Grow(p.Effects, min(n, len(r.b)/least)); n > 0 && r.err == nil; n-- {
		p.Effects = append(p.Effects, r.effect(lean))
	}
	p.Answer = r.result(true)
	return p, r.done()
}

func (r *Decoder) effect(lean bool) Effect {
	r.Tuple("effect", 5)
	e := Effect{Key: r.Bytes("key"), Removes: r.Bool("removes")}
	e.Amends = lean && r.Null()
	if !e.Amends {
		e.Record.Value, e.Record.Compressed = r.Value(e.Key)
	}
	e.Record.Deadline = r.Int("deadline")
	protection := r.protection()
	e.Record.Rationed, e.Record.Tree, e.Record.Lock = protection == protectRationed, protection == protectTree, protection == protectLock
	e.Record.Protected = protection == 1 || e.Record.Rationed || e.Record.isCollection() || e.Record.Lock
	e.Record.Sticky = protection == protectSticky
	e.Record.Counter = protection == protectCounter
	return e
}

// Decision is what the home group keeps of a transaction.
type Decision struct {
	Attempt      Attempt
	Outcome      Outcome
	Participants []uint16 // one slot of each other group that has a part; empty once all have finished
	Ends         int64    // when it may be forgotten, in group time; 0 while there are participants
	Answer       Result   // of the home group's own part, until all have finished
}

// AppendTo appends [attempt, outcome, [slot…], ends, answer].
func (d Decision) AppendTo(b []byte) []byte {
	b = AppendUint(d.Attempt.AppendTo(AppendArray(b, 5)), uint64(d.Outcome))
	return d.Answer.AppendTo(AppendInt(AppendSlots(b, d.Participants), d.Ends))
}

// DecodeDecision returns the decision that b holds. It aliases b.
func DecodeDecision(b []byte) (Decision, error) {
	r := NewDecoder(b)
	r.Tuple("decision", 5)
	d := Decision{Attempt: r.Attempt(), Outcome: Outcome(r.Uint("outcome")), Participants: r.Participants()}
	d.Ends, d.Answer = r.Int("ends"), r.result(true)
	return d, r.done()
}

func AppendSlots(b []byte, slots []uint16) []byte {
	return AppendList(b, slots, func(b []byte, slot uint16) []byte { return AppendUint(b, uint64(slot)) })
}

func (r *Decoder) Participants() (slots []uint16) {
	for range r.List("participants", Slots) {
		slots = append(slots, r.Slot("participant"))
	}
	return slots
}

func Quoted(key []byte) string { return fmt.Sprintf("%q", key) }

// AnswerTo tells an attempt what became of it. Found reports that another attempt at the
// same transaction was committed.
func (d Decision) AnswerTo(a Attempt) Result {
	switch {
	case d.Outcome != Committed:
		return Result{Number: int64(Aborted)}
	case !d.Attempt.Same(a):
		return Result{Number: int64(Aborted), Found: true}
	}
	return Result{Number: int64(Committed), Results: d.Answer.Results}
}
