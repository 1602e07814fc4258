package sessions

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
)

// Cost is the cost of a session in logical bytes, without its answers. It is about the
// memory that a session takes.
const Cost = 128

// Session is what a group keeps about a client's session.
type Session struct {
	id       uint64
	owner    uint64  // see op.OpenSession
	ttl      int64   // ms of group time
	deadline int64   // ttl after the last use; then the session has ended
	floor    uint64  // all lower numbers are acknowledged; at least 1
	answers  answers // those that are not acknowledged

	place int    // in the heap of its table; -1 if the session was removed
	bytes int64  // logical bytes of the session and its answers
	own   uint64 // the term of the session without its answers
	sum   uint64 // own plus the terms of the answers
}

// ID identifies the session in its group.
func (x *Session) ID() uint64 { return x.id }

// Owner returns the Owner of op.OpenSession.
func (x *Session) Owner() uint64 { return x.owner }

// Floor returns the lowest sequence number that is not acknowledged.
func (x *Session) Floor() uint64 { return x.floor }

// Bytes returns the logical bytes of the session and its answers.
func (x *Session) Bytes() int64 { return x.bytes }

// Digest returns the sum of the terms of the session and its answers.
func (x *Session) Digest() uint64 { return x.sum }

// Expired reports whether the session has had no use for its TTL.
func (x *Session) Expired(now int64) bool { return x.deadline <= now }

// Removed reports whether the session has left its table.
func (x *Session) Removed() bool { return x.place < 0 }

// NumAnswers returns how many answers are not acknowledged.
func (x *Session) NumAnswers() int { return x.answers.len() }

// Answer returns a copy of the stored result of a command, or nil.
func (x *Session) Answer(sequence uint64) *op.Result {
	place, answered := x.answers.find(sequence)
	if !answered {
		return nil
	}
	return new(x.answers.list()[place].result())
}

func (x *Session) term() uint64 {
	return digest.Term(digest.Session, x.id, uint64(x.ttl), uint64(x.deadline), x.floor, x.owner)
}

// recount computes bytes, own and sum from the other fields.
func (x *Session) recount() {
	x.own = x.term()
	x.bytes, x.sum = Cost, x.own
	for _, a := range x.answers.list() {
		x.bytes += a.cost()
		x.sum += a.term
	}
}
