// Package tasks runs goroutines that have an owner, who ends them and waits for them.
//
// Invariant: a [Group] starts nothing after Close, so its owner can wait for the last goroutine.
package tasks

import (
	"context"
	"errors"
	"sync"
	"time"
)

// ErrClosed is the answer of an owner that is being closed.
var ErrClosed = errors.New("it is stopping")

// Group is the goroutines of one owner, which others start. The zero value is ready.
type Group struct {
	Max     int      // how many may run at once; 0 is no limit
	Workers *Workers // nil: each function gets a new goroutine

	mu      sync.Mutex
	running int
	closed  bool
	idle    chan struct{} // made by Close, closed when none runs any more
}

// Start runs f in a goroutine of its own. After Close, or if Max are running, it only reports false.
func (t *Group) Start(f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || t.Max > 0 && t.running >= t.Max {
		return false
	}
	t.running++
	t.Workers.Go(func() {
		defer t.end()
		f()
	})
	return true
}

func (t *Group) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running--; t.closed && t.running == 0 {
		close(t.idle)
	}
}

// Close lets no more start and waits, until ctx ends, for those that run. It may be
// called again.
func (t *Group) Close(ctx context.Context) error {
	t.mu.Lock()
	if !t.closed {
		t.closed = true
		t.idle = make(chan struct{})
		if t.running == 0 {
			close(t.idle)
		}
	}
	t.mu.Unlock()
	select {
	case <-t.idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Await returns what ask answers. It gives up when ctx ends, while ask goes on as one
// of t, and returns ErrClosed, without asking, once t is closed.
func Await[A any](ctx context.Context, t *Group, ask func() A) (answer A, err error) {
	answers := make(chan A, 1)
	if !t.Start(func() { answers <- ask() }) {
		return answer, ErrClosed
	}
	select {
	case answer = <-answers:
		return answer, nil
	case <-ctx.Done():
		return answer, ctx.Err()
	}
}

// Pause waits for d. It reports false if ctx ended first.
func Pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// Signal wakes the goroutine that receives from it. Signals that it has not received yet count as one.
type Signal chan struct{}

// NewSignal returns a signal.
func NewSignal() Signal { return make(Signal, 1) }

// Send does not block.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}
