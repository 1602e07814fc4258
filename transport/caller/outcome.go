package caller

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/ringraft/ringraft/internal/op"
)

// judge decides whom to ask after an attempt. answer is the node's error, or nil after a success.
// broken is the reason if there was no answer. A request is sent again only if it certainly had no
// effect, or may be repeated.
func judge(answer *op.Error, broken error, repeatable bool) op.Next {
	switch {
	case errors.Is(broken, op.ErrRefused): // refused by the connection, because it is too large
		return op.AskNobody
	case broken != nil && (repeatable || errors.Is(broken, op.ErrUnavailable)):
		return op.AskElsewhere
	case broken != nil, answer.Is(op.ErrUnknownOutcome) && !repeatable:
		return op.AskNobody
	}
	return answer.Next()
}

// GaveUp returns the error of a call whose time ran out before anything was applied. ended is the
// error of the context, reason is why nobody served the call. The clients of a node see only the
// reason.
func (c *Caller) GaveUp(ended error, attempts int, reason error) *op.Error {
	text := strings.TrimPrefix(reason.Error(), op.ErrUnavailable.Error()+": ") // the kind says this already
	kind := op.KindUnavailable
	if last, ok := reason.(*op.Error); ok && last.Is(op.ErrLocked) {
		kind = last.Kind
	}
	if c.inside == nil {
		how := "gave up at the deadline"
		if errors.Is(ended, context.Canceled) {
			how = "canceled"
		}
		text = fmt.Sprintf("%v: %s (%s, after %d attempts)", op.ErrUnavailable, text, how, attempts)
	}
	return &op.Error{Kind: kind, Message: text, Cause: errors.Join(ended, reason)}
}

// refused words a node's refusal as GaveUp does.
func (c *Caller) refused(refusal *op.Error) *op.Error {
	err := *refusal
	if c.inside == nil {
		err.Message = fmt.Sprintf("%v: %s", op.ErrUnavailable, refusal.Message)
	}
	return &err
}

// Doubt is the cause of an error if a write may have been applied.
type Doubt struct {
	Ticket Ticket    // to ask for the outcome
	Reason *op.Error // why the outcome is unknown
}

func (e *Doubt) Error() string { return e.Reason.Error() }

// Is reports whether target is the reason why nobody asked further: the context's error, the end of
// the session, or the end of the caller. The error does not match "unavailable", even if the last
// attempt reached no node.
func (e *Doubt) Is(target error) bool {
	switch target {
	case context.Canceled, context.DeadlineExceeded, op.ErrSessionEnded, ErrClosed:
		return errors.Is(e.Reason, target)
	}
	return false
}

// doubtWithoutTicket matches the same errors as a Doubt, but nobody can ask for the outcome.
type doubtWithoutTicket struct{ Doubt }

func newDoubt(t Ticket, reason *op.Error) *op.Error {
	return &op.Error{Kind: op.KindUnknown, Message: reason.Error(), Cause: &Doubt{t, reason}}
}

// outcome converts the reason for the end of a call: if a write may have been applied, the outcome is
// unknown.
func (a *call) outcome(err *op.Error) *op.Error {
	switch {
	case !a.doubtful && !a.unanswered:
		return err
	case a.caller.inside != nil, a.unanswered: // nobody could use a ticket
		return &op.Error{Kind: op.KindUnknown, Message: err.Error(), Cause: &doubtWithoutTicket{Doubt{Reason: err}}}
	}
	return newDoubt(Ticket{
		Cluster: a.caller.Cluster(), Group: a.sessions.group, Session: a.req.Session, Sequence: a.req.Sequence,
		Operation: op.Append(nil, a.req.Op),
	}, err)
}

// rootOf returns the system's reason why a connection failed. Without one, it returns the whole
// text of err.
func rootOf(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	return err.Error()
}

// withoutEffect converts err for a call that certainly had no effect.
func withoutEffect(err error) error {
	if errors.Is(err, op.ErrUnknownOutcome) {
		return op.Unavailable("%v", err)
	}
	return err
}
