// Package origin decides whether a write that has waited may still be proposed.
//
// A client that times out closes its connection, and writes a newer value over another one. Its old write must not run after that. So each
// write carries its [Origin], and package caller asks that before each attempt. All waits lie before an attempt, or keep the order of
// writes, so none needs a check of its own.
//
// There are two reasons to refuse:
//
//   - The client has waited for a reply, and has then closed its connection (conn.go).
//   - The node has accepted the write as the master, and was deposed. A partition may hide the close (role.go).
//
// See docs/decisions/0116-late-writes.md, which lists the waits.
package origin

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
)

// Origin is the client of a write.
type Origin interface {
	// Check does not block. Any goroutine may call it.
	Check(Attempt) Verdict
}

// Attempt is what is about to happen to a write. The zero value runs it on this node.
type Attempt struct {
	Forwarded bool   // to another node
	Group     uint64 // of a forwarded write
}

// Verdict says whether an attempt may be made. A greater one is stricter.
type Verdict uint8

const (
	Proceed   Verdict = iota
	Wait              // the node does not know yet whether it is still the master
	Deposed           // it was the master when it accepted the write
	Abandoned         // the client has given up
)

func (v Verdict) String() string {
	return [...]string{
		Proceed:   "the write may run",
		Wait:      "a master is being elected; nothing happened",
		Deposed:   "this node has lost its role as the master; nothing happened",
		Abandoned: "the client closed its connection while the write was waiting; nothing happened",
	}[v]
}

// Refuses reports whether the write must never run.
func (v Verdict) Refuses() bool { return v > Wait }

// Err returns the outcome of a write that has not run.
func (v Verdict) Err() *op.Error { return op.Unavailable("%s", v) }

// Caused reports whether err, which may be nil, came from Err.
func (v Verdict) Caused(err *op.Error) bool { return err != nil && err.Message == v.String() }

// Refused reports whether err, which may be nil, is the outcome of a write that its origin has refused.
func Refused(err *op.Error) bool { return Abandoned.Caused(err) || Deposed.Caused(err) }

// Check asks o. A write without an origin is the node's own, and always proceeds.
func Check(o Origin, a Attempt) Verdict {
	if o == nil {
		return Proceed
	}
	return o.Check(a)
}

// Shared is the origin of a commit that several clients share.
type Shared []Origin

// Check returns the strictest verdict.
func (s Shared) Check(a Attempt) (strictest Verdict) {
	for _, o := range s {
		strictest = max(strictest, Check(o, a))
	}
	return strictest
}

type contextKey struct{}

// With returns a context whose writes have the origin o, which may be nil.
func With(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, contextKey{}, o)
}

// Of returns the origin of a context's writes, or nil.
func Of(ctx context.Context) Origin {
	o, _ := ctx.Value(contextKey{}).(Origin)
	return o
}

// OfReplier returns the origin of a write that has no context, or nil. Its replier then implements Origin.
func OfReplier(reply op.Replier) Origin {
	o, _ := reply.(Origin)
	return o
}
