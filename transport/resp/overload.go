package resp

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringraft/ringraft/internal/admission"
	"github.com/ringraft/ringraft/internal/stream"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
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

// weightOf returns the weight of a command whose request has size bytes.
func weightOf(q *command.Request, size int) int {
	if q.Has(command.ReadOnly) {
		return 0
	}
	return max(1, len(q.Args)/2) + size/bytesPerWeight
}

// writeLimiter admits the writes of a server.
type writeLimiter struct {
	log          *slog.Logger
	small, large *admission.Queue
	warnings     stream.Throttle
}

func newWriteLimiter(cfg *ServerConfig) *writeLimiter {
	queue := func() *admission.Queue {
		return admission.NewQueue(admittedWeight, cfg.MaxWait, cfg.MaxWait+cfg.CommandTimeout)
	}
	return &writeLimiter{log: cfg.Logger, small: queue(), large: queue()}
}

// admit waits until work may begin, or refuses it. Release the ticket when the work is done.
func (l *writeLimiter) admit(ctx context.Context, weight int) (*ticket, *op.Error) {
	q := l.small
	switch {
	case weight <= 2: // the connection limit bounds these
		return nil, nil
	case weight > smallWeight:
		q, weight = l.large, min(weight, admittedWeight/2)
	}
	if !q.Enter(ctx, weight) {
		if ctx.Err() == nil && l.warnings.Allow() {
			l.log.Warn("overloaded: refusing writes of Redis clients; reduce the load, or raise --resp-max-wait")
		}
		return nil, &op.Error{Kind: op.KindLocked, Message: "overloaded: too many writes are queued (--resp-max-wait); nothing happened"}
	}
	t := &ticket{queue: q, weight: weight}
	t.expiry = time.AfterFunc(ticketTime, t.leave)
	return t, nil
}

// ticket is admitted work. It is nil for work that does not count.
type ticket struct {
	queue  *admission.Queue
	weight int
	expiry *time.Timer
}

func (t *ticket) release() {
	if t != nil && t.expiry.Stop() {
		t.leave()
	}
}

func (t *ticket) leave() { t.queue.Leave(t.weight) }
