package queue

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// joint sends what many goroutines ask at the same time in few requests. A job alone costs the nodes three times as much as one of 32.
// The first calls are sent at once. While they are on their way, others wait. Those are sent together when one of the first is answered.
//
//	call ──▶ alone ─────────────▶ cluster
//	call ──▶ waiting ─▶ together ─┘
type joint[In, Out any] struct {
	send func(ctx context.Context, all []In) ([]Out, error) // all of them are done, or none

	mu      sync.Mutex
	sent    int // requests on their way
	waiting []*part[In, Out]
}

// part is what one goroutine asks.
type part[In, Out any] struct {
	ctx   context.Context
	in    In
	out   Out
	err   error
	alone bool          // the others may be why it was refused
	ended chan struct{} // closed when the fields above are set
}

const (
	maxSent  = 4   // requests on their way, before others wait
	maxParts = 128 // of one request
	// maxJoint is the longest body of a job that waits for others, in bytes. Of longer ones the bytes cost more than the call.
	maxJoint = 1024
)

func (j *joint[In, Out]) do(ctx context.Context, in In) (none Out, err error) {
	j.mu.Lock()
	if j.sent < maxSent || len(j.waiting) >= maxSent*maxParts { // so nobody waits for more than one other request
		j.sent++
		j.mu.Unlock()
		defer j.next()
		return j.single(ctx, in)
	}
	p := &part[In, Out]{ctx: ctx, in: in, ended: make(chan struct{})}
	j.waiting = append(j.waiting, p)
	j.mu.Unlock()
	select {
	case <-p.ended:
	case <-ctx.Done():
		return none, j.leave(p) // p may still change
	}
	if p.alone {
		return j.single(ctx, in)
	}
	return p.out, p.err
}

func (j *joint[In, Out]) single(ctx context.Context, in In) (out Out, err error) {
	all, err := j.send(ctx, []In{in})
	if err != nil {
		return out, err
	}
	return all[0], nil
}

// leave returns the error of a call whose context has ended.
func (j *joint[In, Out]) leave(p *part[In, Out]) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	err := op.UnknownOutcome("the call has ended before the answer came")
	if i := slices.Index(j.waiting, p); i >= 0 {
		j.waiting = slices.Delete(j.waiting, i, i+1)
		err = op.Unavailable("the call has ended before it was sent")
	}
	err.Cause = p.ctx.Err()
	return err
}

// next lets those who wait take the place of a request that has been answered.
func (j *joint[In, Out]) next() {
	j.mu.Lock()
	defer j.mu.Unlock()
	n := min(len(j.waiting), maxParts)
	if n == 0 {
		j.sent--
		return
	}
	parts := slices.Clone(j.waiting[:n])
	j.waiting = slices.Delete(j.waiting, 0, n)
	go j.together(parts) // ends with the request, which has a deadline
}

func (j *joint[In, Out]) together(parts []*part[In, Out]) {
	defer j.next()
	all := make([]In, len(parts))
	for i, p := range parts {
		all[i] = p.in
	}
	ctx, cancel := longest(parts)
	defer cancel()
	answers, err := j.send(ctx, all)
	refused := err != nil && !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrUnknownOutcome)
	for i, p := range parts {
		if p.err, p.alone = err, refused; err == nil {
			p.out = answers[i]
		}
		close(p.ended)
	}
}

// longest returns a context with the latest deadline of all parts. Without one, that of the client holds.
func longest[In, Out any](parts []*part[In, Out]) (context.Context, context.CancelFunc) {
	ctx, latest := context.WithoutCancel(parts[0].ctx), time.Time{}
	for _, p := range parts {
		deadline, has := p.ctx.Deadline()
		if !has {
			return ctx, func() {}
		}
		if deadline.After(latest) {
			latest = deadline
		}
	}
	return context.WithDeadline(ctx, latest)
}
