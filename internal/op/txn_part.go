package op

import (
	"bytes"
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
	Lean     bool     // see [Prepare]. Its values count only once towards the limit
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

// Writes reports whether the part, once finished, may change key.
func (p Part) Writes(key []byte) bool {
	return slices.ContainsFunc(p.Effects, func(e Effect) bool { return bytes.Equal(e.Key, key) })
}

// maxEffects is how many keys and pages a transaction can name.
const maxEffects = 1 << 21

// AppendTo appends [attempt, finished, [key…], [[key, removes, value, deadline, protected]…], answer]. The value of an
// effect that amends is nil.
func (p Part) AppendTo(b []byte) []byte {
	size := bytesOf(p.Keys) + 3*len(p.Keys)
	for i := range p.Effects {
		size += len(p.Effects[i].Key) + len(p.Effects[i].Record.Value) + partCost/2
	}
	b = slices.Grow(b, size)
	b = appendBool(p.Attempt.appendOfPart(appendArray(b, 5), p.Lean), p.Finished)
	b = appendArray(appendKeys(b, p.Keys), len(p.Effects))
	for _, e := range p.Effects {
		b = appendBool(appendBytes(appendArray(b, 5), e.Key), e.Removes)
		if e.Amends {
			b = append(b, mpNil)
		} else {
			b = appendValue(b, e.Record.Value, e.Record.Compressed)
		}
		b = appendInt(b, e.Record.Deadline)
		b = appendProtection(b, &e.Record)
	}
	return p.Answer.AppendTo(b)
}

// DecodePart returns the part that b holds. It aliases b.
func DecodePart(b []byte) (Part, error) {
	r := newReader(b)
	r.tuple("part", 5)
	attempt, lean := r.attemptOfPart()
	p := Part{Attempt: attempt, Lean: lean, Finished: r.bool("finished"), Keys: r.keysUpTo(2 * maxTxnList)}
	const least = 8 // bytes of an effect
	n := r.array("effects")
	for p.Effects = slices.Grow(p.Effects, min(n, len(r.b)/least)); n > 0 && r.err == nil; n-- {
		p.Effects = append(p.Effects, r.effect(lean))
	}
	p.Answer = r.result(true)
	return p, r.done()
}

func (r *reader) effect(lean bool) Effect {
	r.tuple("effect", 5)
	e := Effect{Key: r.bytes("key"), Removes: r.bool("removes")}
	e.Amends = lean && r.null()
	if !e.Amends {
		e.Record.Value, e.Record.Compressed = r.value(e.Key)
	}
	e.Record.Deadline = r.int("deadline")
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
	b = appendUint(d.Attempt.appendTo(appendArray(b, 5)), uint64(d.Outcome))
	return d.Answer.AppendTo(appendInt(appendSlots(b, d.Participants), d.Ends))
}

// DecodeDecision returns the decision that b holds. It aliases b.
func DecodeDecision(b []byte) (Decision, error) {
	r := newReader(b)
	r.tuple("decision", 5)
	d := Decision{Attempt: r.attempt(), Outcome: Outcome(r.uint("outcome")), Participants: r.participants()}
	d.Ends, d.Answer = r.int("ends"), r.result(true)
	return d, r.done()
}

func appendSlots(b []byte, slots []uint16) []byte {
	return appendList(b, slots, func(b []byte, slot uint16) []byte { return appendUint(b, uint64(slot)) })
}

func (r *reader) participants() (slots []uint16) {
	for range r.list("participants", Slots) {
		slots = append(slots, r.slot("participant"))
	}
	return slots
}

func quoted(key []byte) string { return fmt.Sprintf("%q", key) }
