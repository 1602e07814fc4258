package pipeline

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/admission"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// This file bounds the writes that all connections together have in progress. See docs/decisions/0090-order-of-pipelines.md#overload.

// Work is measured by weight. A small SET weighs 1.
const (
	// admittedWeight is the capacity of each queue: enough to fill several commits.
	admittedWeight = 4096
	// smallWeight divides the work between two queues, so that a script or a short pipeline does not wait behind bulk loads.
	smallWeight = 32
	// bytesPerWeight is how many bytes of arguments cost as much as a command.
	bytesPerWeight = 4 << 10
	// ticketTime is how long work counts at most. Slower work waits for a lock or a leader, and must not hold up other keys.
	ticketTime = time.Second
)

// weight returns the weight of a unit that has not run.
func (u *unit) weight() int {
	if u.kind != write || u.done || u.blocks {
		return 0
	}
	weight := u.size / bytesPerWeight
	for q := range u.commands {
		if !q.Has(command.ReadOnly) {
			weight += max(1, len(q.Args)/2)
		}
	}
	return weight
}

// Limiter admits the writes of a server.
type Limiter struct {
	log          *slog.Logger
	Small, Large *admission.Queue
	warnings     stream.Throttle
}

// NewLimiter returns a limiter that refuses writes which are expected to queue for longer than maxWait. None waits for longer than
// maxWait plus grace.
func NewLimiter(log *slog.Logger, maxWait, grace time.Duration) *Limiter {
	queue := func() *admission.Queue { return admission.NewQueue(admittedWeight, maxWait, maxWait+grace) }
	return &Limiter{log: log, Small: queue(), Large: queue()}
}

// admit waits until work may begin, or refuses it. Release the ticket when the work is done.
func (l *Limiter) admit(ctx context.Context, weight int) (*ticket, *op.Error) {
	t := l.ticketFor(weight)
	if t == nil {
		return nil, nil
	}
	admitted := t.queue.Enter(ctx, t.weight)
	if !admitted {
		if ctx.Err() == nil && l.warnings.Allow() {
			l.log.Warn("overloaded: refusing writes of Redis clients; reduce the load, or raise --resp-max-wait")
		}
		return nil, &op.Error{Kind: op.KindLocked, Message: "overloaded: too many writes are queued (--resp-max-wait); nothing happened"}
	}
	t.begin()
	return t, nil
}

// tryAdmit is admit for work that does not wait for its turn.
func (l *Limiter) tryAdmit(weight int) (t *ticket, admitted bool) {
	t = l.ticketFor(weight)
	if t == nil {
		return nil, true
	}
	admitted = t.queue.TryEnter(t.weight)
	if !admitted {
		return nil, false
	}
	t.begin()
	return t, true
}

// ticketFor returns the ticket that work needs.
func (l *Limiter) ticketFor(weight int) *ticket {
	switch {
	case weight <= 2: // the connection limit bounds these
		return nil
	case weight <= smallWeight:
		return &ticket{queue: l.Small, weight: weight}
	}
	return &ticket{queue: l.Large, weight: min(weight, admittedWeight/2)}
}

// ticket is admitted work. It is nil for work that does not count.
type ticket struct {
	queue  *admission.Queue
	weight int
	expiry *time.Timer
}

func (t *ticket) begin() { t.expiry = time.AfterFunc(ticketTime, t.leave) }

func (t *ticket) release() {
	if t != nil && t.expiry.Stop() {
		t.leave()
	}
}

func (t *ticket) leave() { t.queue.Leave(t.weight) }
