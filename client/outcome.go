package client

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/sealed"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/transport/caller"
)

// UnknownOutcomeError means that a write may or may not have been applied, and the time to find out
// is over. It matches ErrUnknownOutcome and, if a context ended, the error of that context. It never
// matches ErrUnavailable, which would mean that nothing happened.
type UnknownOutcomeError struct {
	Ticket Ticket // for Client.Resolve
	err    *op.Error
}

func (e *UnknownOutcomeError) Error() string {
	if id, ok := e.Ticket.Txn(); ok {
		return fmt.Sprintf("%v of transaction %v: %v", ErrUnknownOutcome, id, e.err)
	}
	return fmt.Sprintf("%v of write %d in session %d of group %d: %v",
		ErrUnknownOutcome, e.Ticket.Sequence, e.Ticket.Session, e.Ticket.Group, e.err)
}

// Is reports whether target is ErrUnknownOutcome. That holds for the zero value, too.
func (e *UnknownOutcomeError) Is(target error) bool { return target == ErrUnknownOutcome }

// Unwrap returns why the outcome is not known.
func (e *UnknownOutcomeError) Unwrap() error { return e.err }

// Ticket names a write with an unknown outcome. Any client of the same user can resolve it, in any
// process.
type Ticket struct {
	Cluster   string `codec:"cluster"`
	Group     uint64 `codec:"group"`
	Session   uint64 `codec:"session"`
	Sequence  uint64 `codec:"sequence"`
	Operation []byte `codec:"operation"` // encoded
}

// TicketPrefix is the beginning of every ticket as text.
const TicketPrefix = "ringraft-ticket."

// maxTicket bounds the text of a ticket, in bytes: base64 of the longest request.
const maxTicket = op.MaxMessage/3*4 + 4<<10

// String returns the ticket as text, which starts with TicketPrefix. It contains the key and the
// value of the write.
func (t Ticket) String() string { return sealed.Seal(TicketPrefix, t) }

// ParseTicket returns the ticket that [Ticket.String] wrote as text.
func ParseTicket(text string) (t Ticket, err error) {
	if err := sealed.Unseal("ticket", TicketPrefix, text, maxTicket, &t); err != nil {
		return Ticket{}, err
	}
	return t, nil
}

// Resolution is the result of a write that was resolved. The kind of write decides which field is
// set.
type Resolution struct {
	Answer           // Set, Delete, Expire, Persist, Add
	Keys   []Result  // SetMany, DeleteMany: those of the batch
	Txn    TxnResult // Txn, UpdateMany
}

// Resolve finds out what became of the write of a ticket, by repeating it. If the write was
// applied, Resolve returns its first answer, and nothing happens again. If the write never arrived,
// it is applied now.
//
// An absent key is not an error here: Answer.Found is false. A condition that did not hold is a
// ConditionError, as it was for the write.
//
// A transaction over several groups is not repeated. If it was aborted, the error matches
// ErrUnavailable.
//
// If the session has ended, or the client that sent the write has already resolved it, the outcome stays unknown, and
// the error matches ErrUnknownOutcome. That also happens if ctx ends first, or if the user may not repeat the write.
func (c *Client) Resolve(ctx context.Context, t Ticket) (Resolution, error) {
	o, res := c.caller.Resolve(ctx, caller.Ticket(t), c.options(Local))
	c.aside.Sent(o)
	if fenced, ok := o.(txnop.Fenced); ok {
		o = fenced.Op
	}
	switch {
	case res.Err != nil:
		return Resolution{}, failure(res.Err)
	case res.Unmet && o.Code() != op.CodeTxn:
		return Resolution{}, unmetBy(o, "", res)
	}
	r := Resolution{Answer: newAnswer(res)}
	if o.Code() == op.CodeTxn {
		r.Txn = newTxnResult(res)
		return r, nil
	}
	for _, it := range res.Items {
		r.Keys = append(r.Keys, newResult(it))
	}
	return r, nil
}
