package caller

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// How long a call and its attempts may take, and what a call answers whose time is over.

// until returns the time limit of an attempt. If the call can be repeated, the limit may be early:
// before the end of the call, so that there is time for another attempt. Long requests get more time.
func (a *call) until() (until time.Time, early bool) {
	size := len(a.req.Raw)
	if a.caller.inside == nil && !a.readOnly { // only its connection encodes the request
		size = txnop.WriteSize(a.req.Op)
	}
	limit := a.sent.Add(a.caller.cfg.AttemptTimeout<<min(max(a.silent-1, 0), 16) + time.Duration(size)*byteTime + patienceOf(a.req.Op))
	if a.repeatable && limit.Before(a.end) {
		return limit, true
	}
	return a.end, false
}

// byteTime is how long a slow network takes for a byte.
const byteTime = 100 * time.Nanosecond

// noAnswer returns the error of an attempt that ended early. It does not match the error of a
// deadline, because only the attempt had one.
func (a *call) noAnswer(broken error) error {
	a.silent++
	a.walk.avoid(a.node, a.caller.cfg.AttemptTimeout)
	return errSilent(a.node.name(), broken)
}

// errSilent returns the error of an attempt at a node that does not answer. broken is that of the connection, or nil if nothing was sent.
func errSilent(node string, broken error) error {
	if errors.Is(broken, op.ErrUnknownOutcome) {
		return op.UnknownOutcome("node %s does not answer", node)
	}
	return op.Unavailable("node %s does not answer", node)
}

// pause waits before the next attempt. A new map ends the pause: the keys may belong to another group now, which can serve them.
// So does a new leader.
func (a *call) pause(ctx context.Context) {
	var served <-chan struct{}
	if a.walk.byLeader {
		served = a.group.line.stands(a.now)
	}
	if served != nil && a.queue(ctx, served) {
		a.pauses = 0
	} else {
		pause := a.caller.cfg.Backoff.After(a.pauses)
		if left := time.Until(a.end); left > 0 {
			pause = min(pause, left)
		}
		a.pauses++
		if a.caller.sleep(ctx, pause, a.table.replaced, served, a.leaderChanged()) {
			a.pauses = 0
		}
	}
	a.walk.rest()
}

// ended returns an error if the time of the call is over, or the caller is closed.
func (a *call) ended(ctx context.Context) *op.Error {
	if a.caller.ctx.Err() != nil {
		return a.outcome(a.caller.over)
	}
	if err := a.over(ctx); err != nil {
		return a.outcome(a.caller.GaveUp(err, a.made, a.why()))
	}
	return nil
}

// over reads the clock. It returns why the time of the call is over, or nil.
func (a *call) over(ctx context.Context) error {
	a.now = time.Now()
	if err := ctx.Err(); err != nil {
		return err
	}
	if !a.now.Before(a.end) {
		if a.caller.inside != nil {
			<-ctx.Done() // it ends at the same time, and fronts expect that it has ended after this error
		}
		return context.DeadlineExceeded
	}
	return nil
}

// why returns the reason why no node has served the call. A recent answer with a reason counts more
// than nodes that did not answer.
func (a *call) why() error {
	if in := a.caller.inside; in != nil {
		if problem := in.Problem(a.group.id); problem != "" {
			return op.Unavailable("%s", problem)
		}
	}
	silent := a.group.silent()
	switch {
	case a.told != nil && a.made-a.toldAt <= len(a.group.replicas):
		return withoutEffect(a.told)
	case len(silent) > 1 && len(silent) == a.group.voters:
		return op.Unavailable("%s do not answer: %s", strings.Join(silent, ", "), rootOf(a.reason))
	case a.reason == nil:
		return op.Unavailable("there was no time to ask a node")
	}
	return a.reason
}

// patienceOf returns how long the answer to o may take on purpose, or because of its size.
func patienceOf(o op.Op) time.Duration {
	if txn, ok := o.(txnop.Txn); ok {
		return 3 * time.Duration(txn.ExtraTime()) * time.Millisecond // for each step of two-phase commit
	}
	return time.Duration(op.PatienceOf(o)) * time.Millisecond
}

// limit returns the time limit of a call that begins now.
func (a *call) limit(ctx context.Context, now time.Time) time.Time {
	if end, limited := ctx.Deadline(); limited {
		return end
	}
	return now.Add(a.caller.cfg.RequestTimeout + patienceOf(a.req.Op))
}

// RequestTimeout is the time limit of a call whose context has no deadline.
func (c *Caller) RequestTimeout() time.Duration { return c.cfg.RequestTimeout }

// limited lets ctx end with the caller too, and gives it a deadline if it has none.
func (c *Caller) limited(ctx context.Context, o op.Op) (context.Context, context.CancelFunc) {
	var cancel context.CancelFunc
	if _, limited := ctx.Deadline(); limited {
		ctx, cancel = context.WithCancel(ctx)
	} else {
		ctx, cancel = context.WithTimeout(ctx, c.cfg.RequestTimeout+patienceOf(o))
	}
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}
