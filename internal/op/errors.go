package op

import (
	"errors"
	"fmt"
)

// What callers branch on with errors.Is. An outcome is one of three: done, refused
// (ErrRefused and ErrUnavailable: nothing happened), or unknown.
var (
	ErrNotFound       = errors.New("not found")
	ErrRefused        = errors.New("refused")
	ErrOutOfMemory    = errors.New("out of memory")
	ErrUnavailable    = errors.New("unavailable")
	ErrUnknownOutcome = errors.New("outcome unknown")
	ErrSessionEnded   = errors.New("session ended")
	ErrLocked         = errors.New("locked") // by a transaction, for a short time
	ErrFenced         = errors.New("fenced") // the lock is no longer held
	ErrForbidden      = errors.New("forbidden")
	ErrConflict       = errors.New("conflict")     // the value does not allow it
	ErrNotAdmitted    = errors.New("not admitted") // see Fenced
	ErrQueueFull      = errors.New("queue full")
)

// Kind says what an Error means to a caller. Kinds cross the wire, so their numbers are fixed.
type Kind uint8

const (
	// KindInvalid: the request breaks a rule. Do not repeat it.
	KindInvalid Kind = 1
	// KindOutOfMemory: the records that are left are never evicted.
	KindOutOfMemory Kind = 2
	// KindWrongNode: another node serves this. Error.Node is its id, if it is known.
	KindWrongNode Kind = 3
	// KindUnavailable: nobody can serve this now, and nothing happened.
	KindUnavailable Kind = 4
	// KindUnknown: the operation may or may not have been applied.
	KindUnknown Kind = 5
	// KindConflict: the value does not allow it, for example adding to text.
	KindConflict Kind = 6
	// KindSessionEnded: the session is unknown, or has ended. This attempt did nothing, but an
	// earlier one may have.
	KindSessionEnded Kind = 7
	// KindLocked: an unfinished transaction has locked a key for a short time. Nothing happened.
	KindLocked Kind = 8
	// KindFenced: the write was made under a lock that the caller no longer has. Nothing happened.
	KindFenced Kind = 9
	// KindNotAdmitted: see Fenced. Nothing happened.
	KindNotAdmitted Kind = 10
	// KindForbidden: the user may not do that. Nothing happened.
	KindForbidden Kind = 11
	// KindQueueFull: the queue has as many jobs as the sender allows. Nothing happened.
	KindQueueFull Kind = 12
)

// Next says whom to ask after an error, while there is time.
type Next uint8

const (
	// AskNobody: the error is final. The same request would fail again.
	AskNobody Next = iota
	// AskElsewhere: another node can serve it at once. Error.Node is its id, if it is known.
	AskElsewhere
	// AskLater: the same node can serve it after a pause. After an unknown outcome, repeat only if
	// that does no harm.
	AskLater
	// AskInNewSession: the session has ended. An unknown outcome stays unknown.
	AskInNewSession
	// AskWithoutSession: the group has no memory to keep the answer for a repeat.
	AskWithoutSession
)

// kinds is the table of what each kind means.
var kinds = [...]struct {
	outcome error // ErrRefused, ErrUnavailable or ErrUnknownOutcome
	next    Next
	reason  error // what it matches beside its outcome, nil if nothing
}{
	KindInvalid:      {ErrRefused, AskNobody, nil},
	KindOutOfMemory:  {ErrRefused, AskNobody, ErrOutOfMemory},
	KindWrongNode:    {ErrUnavailable, AskElsewhere, nil},
	KindUnavailable:  {ErrUnavailable, AskLater, nil},
	KindUnknown:      {ErrUnknownOutcome, AskLater, nil},
	KindConflict:     {ErrRefused, AskNobody, ErrConflict},
	KindSessionEnded: {ErrRefused, AskInNewSession, ErrSessionEnded},
	KindLocked:       {ErrUnavailable, AskLater, ErrLocked},
	KindFenced:       {ErrRefused, AskNobody, ErrFenced},
	KindNotAdmitted:  {ErrRefused, AskNobody, ErrNotAdmitted},
	KindForbidden:    {ErrRefused, AskNobody, ErrForbidden},
	KindQueueFull:    {ErrRefused, AskNobody, ErrQueueFull},
}

// Error is why a request failed. By its kind, it matches ErrRefused, ErrUnavailable or ErrUnknownOutcome, and perhaps a
// reason such as ErrOutOfMemory.
type Error struct {
	Kind    Kind
	Field   string // the field or flag at fault, if one is
	Message string // for people: says the limit that was passed
	Node    string // KindWrongNode: the id of the node to ask, "" if unknown. Else: the id of a node that did not answer
	Epoch   uint64 // KindWrongNode: the epoch of the map that says so. KindUnavailable: the same, see NoMajority
	Cause   error  // what led to it here, such as the end of a context; it does not cross the wire
}

func (e *Error) Error() string {
	if e.Field != "" {
		return e.Field + ": " + e.Message
	}
	return e.Message
}

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error {
	if e == nil {
		return nil
	}
	return e.Cause
}

// Is reports whether target is the outcome of e, or its reason, for errors.Is. A nil *Error, as in
// the Result of a successful operation, matches nothing.
func (e *Error) Is(target error) bool {
	if e == nil || int(e.Kind) >= len(kinds) || target == nil {
		return false
	}
	kind := kinds[e.Kind]
	return target == kind.outcome || target == kind.reason
}

// Next returns whom to ask after e. e may be nil.
func (e *Error) Next() Next {
	switch {
	case e == nil || int(e.Kind) >= len(kinds):
		return AskNobody
	case e.Kind == KindOutOfMemory && e.Field == FieldSession:
		return AskWithoutSession
	}
	return kinds[e.Kind].next
}

// NoMajority reports whether a node has refused at once, because it has reached no majority of the group for longer than an election.
// e may be nil.
func (e *Error) NoMajority() bool { return e != nil && e.Kind == KindUnavailable && e.Epoch != 0 }

// Invalid returns an Error that names a field, and says what is wrong with it.
func Invalid(field, format string, args ...any) *Error {
	return &Error{Kind: KindInvalid, Field: field, Message: fmt.Sprintf(format, args...)}
}

// Unavailable returns an Error for a request that did nothing, and may be tried again.
func Unavailable(format string, args ...any) *Error {
	return &Error{Kind: KindUnavailable, Message: fmt.Sprintf(format, args...)}
}

// UnknownOutcome returns an Error for a request that may have happened.
func UnknownOutcome(format string, args ...any) *Error {
	return &Error{Kind: KindUnknown, Message: fmt.Sprintf(format, args...)}
}

func (e *Error) appendTo(b []byte) []byte {
	b = AppendArray(b, 5)
	b = AppendUint(b, uint64(e.Kind))
	b = AppendString(b, e.Field)
	b = AppendString(b, e.Message)
	b = AppendString(b, e.Node)
	return AppendUint(b, e.Epoch)
}

func (r *Decoder) opError() *Error {
	r.Tuple("error", 5)
	return &Error{
		Kind:    Kind(r.Uint("error.kind")),
		Field:   string(r.Bytes("error.field")),
		Message: string(r.Bytes("error.message")),
		Node:    string(r.Bytes("error.node")),
		Epoch:   r.Uint("error.epoch"),
	}
}
