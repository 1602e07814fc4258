package op

import (
	"bytes"
	"encoding/binary"
)

// A transaction over several groups is carried out by a node, its coordinator, in
// attempts. Each other group prepares its part: it locks the keys and keeps what is to
// be written. The home group, that of the least slot, then does its own part and records
// the decision, in one entry. After that the others finish. See
// docs/decisions/0011-cross-group-transactions.md.

const (
	// TxnIDSize is the length of a transaction's id, in bytes.
	TxnIDSize = 16
	// TxnPatience is how long after its start an attempt can be committed, in ms.
	TxnPatience = 5000
	// MaxTxnSkew is how far the deadline of an attempt may be ahead of a group's time, in ms:
	// TxnPatience, and the allowed difference of clocks.
	MaxTxnSkew = 2 * TxnPatience
	// DecisionTTL is how long a finished decision is remembered, in ms of the home group's time, if
	// there is memory for it. TxnLateness is how long after its deadline it is remembered in any
	// case.
	DecisionTTL = 3600 * 1000
	TxnLateness = 20_000
	// MaxParts is the maximum number of parts of transactions in a group. MaxDecisions is that of
	// decisions.
	MaxParts     = 4096
	MaxDecisions = 32768
)

// Outcome is what became of a transaction. Outcomes cross the wire.
type Outcome uint8

// The outcomes. Undecided also stands for what nobody remembers.
const (
	Undecided Outcome = 0
	Committed Outcome = 1
	Aborted   Outcome = 2
)

func (o Outcome) String() string {
	switch o {
	case Committed:
		return "committed"
	case Aborted:
		return "aborted"
	}
	return "undecided"
}

// Attempt is one attempt to commit a transaction. At most one attempt commits it.
type Attempt struct {
	ID       []byte // of the transaction, TxnIDSize bytes
	Number   uint64 // of the attempt: its coordinator draws it at random
	Home     uint16 // the slot whose group decides
	Deadline int64  // ms since the Unix epoch, in any group's time: none prepares or commits after it
}

// GroupIndex is the log index of a group that an answer shows. The Detail of a transaction with an
// ID is a list of them.
type GroupIndex struct {
	Group uint64 `codec:"group"`
	Index uint64 `codec:"index"`
}

// Same reports whether b is the same attempt at the same transaction.
func (a Attempt) Same(b Attempt) bool { return a.Number == b.Number && bytes.Equal(a.ID, b.ID) }

func (a Attempt) Check() *Error {
	if a.Home >= Slots {
		return Invalid("home", "is %d; the last slot is %d", a.Home, Slots-1)
	}
	return CheckTxnID(a.ID)
}

func CheckTxnID(id []byte) *Error {
	if len(id) != TxnIDSize {
		return Invalid("id", "has %d bytes; a transaction's has %d", len(id), TxnIDSize)
	}
	return nil
}

// Timely refuses an attempt that is too late, or whose deadline no clock near the
// group's can have given.
func (a Attempt) Timely(now int64) *Error {
	switch {
	case now > a.Deadline:
		return Unavailable("the transaction's deadline passed %d ms ago", now-a.Deadline)
	case a.Deadline-now > MaxTxnSkew:
		return Unavailable("the transaction's deadline lies %d ms ahead; %d is the most", a.Deadline-now, MaxTxnSkew)
	}
	return nil
}

// AppendTo appends [id, number, home, deadline].
func (a Attempt) AppendTo(b []byte) []byte {
	b = AppendBytes(AppendArray(b, 4), a.ID)
	b = AppendUint(AppendUint(b, a.Number), uint64(a.Home))
	return AppendInt(b, a.Deadline)
}

func (r *Decoder) Attempt() Attempt {
	r.Tuple("attempt", 4)
	return Attempt{ID: r.Bytes("id"), Number: r.Uint("number"), Home: r.Slot("home"), Deadline: r.Int("deadline")}
}

// AppendOfPart appends the attempt, or [attempt] for a lean part.
func (a Attempt) AppendOfPart(b []byte, lean bool) []byte {
	if lean {
		b = AppendArray(b, 1)
	}
	return a.AppendTo(b)
}

func (r *Decoder) AttemptOfPart() (a Attempt, lean bool) {
	const arrayOfOne = 0x91
	lean = len(r.b) > 0 && r.b[0] == arrayOfOne
	if lean {
		r.Tuple("attempt", 1)
	}
	return r.Attempt(), lean
}

func (r *Decoder) Slot(field string) uint16 {
	slot := r.Uint(field)
	if slot >= Slots {
		r.Fail("%s: slot %d is over the last one, %d", field, slot, Slots-1)
		return 0
	}
	return uint16(slot)
}

// Locked returns the refusal for a key that a transaction has locked.
func Locked(key []byte) *Error {
	return &Error{Kind: KindLocked, Message: "a transaction has locked the key " + Quoted(key)}
}

// A group that was reset has forgotten its decisions, and must not take them for aborts: other groups would keep the values that a committed
// transaction has replaced. So it answers Undecided for an attempt that may be older than the reset, and never decides it. The other groups
// then remove what they were to write, see txnop.Finish. See docs/decisions/0122-resets.md.

// ResetKey is the key of a record with the time of the group's last reset. The child of a split has it too.
var ResetKey = AttachedKey(0, TermKind, []byte("reset"))

// ResetAfter reports whether the group was reset at a time or later.
func ResetAfter(s State, time int64) bool {
	rec, _ := s.Peek(ResetKey)
	return len(rec.Value) == 8 && int64(binary.BigEndian.Uint64(rec.Value)) >= time
}

// MayBeForgotten reports whether an attempt may have been decided before a reset. No group decides one whose deadline is further ahead.
func (a Attempt) MayBeForgotten(s State) bool { return ResetAfter(s, a.Deadline-MaxTxnSkew) }
