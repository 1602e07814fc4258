package tasks

import (
	"context"
	"sync"
	"time"
)

// maxWaiting bounds the callers that wait for one round.
const maxWaiting = 1 << 16

// Rounds answers callers together. While a round is under way newcomers gather for
// the next, so it may answer nobody from what it learnt before they came. One
// goroutine runs while somebody waits.
type Rounds[T any] struct {
	// Collect is how long newcomers gather before each round. Set it before the first one comes.
	Collect time.Duration

	round func(ctx context.Context, waiting []T)

	mu      sync.Mutex
	waiting []T
	running bool
	closed  bool

	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup
}

// NewRounds returns rounds that round carries out. It answers all who wait. It must soon
// end when ctx does, and answer them even then.
func NewRounds[T any](round func(context.Context, []T)) *Rounds[T] {
	r := &Rounds[T]{round: round}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// Add lets callers wait for the next round. It returns false, and does nothing, when too
// many wait already or after Close.
func (r *Rounds[T]) Add(callers ...T) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || len(r.waiting) >= maxWaiting {
		return false
	}
	r.waiting = append(r.waiting, callers...)
	if !r.running {
		r.running = true
		r.wg.Go(r.run)
	}
	return true
}

// run does rounds until nobody waits.
func (r *Rounds[T]) run() {
	for waiting := r.next(); waiting != nil; waiting = r.next() {
		r.round(r.ctx, waiting)
	}
}

func (r *Rounds[T]) next() []T {
	if r.Collect > 0 {
		Pause(r.ctx, r.Collect)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	waiting := r.waiting
	r.waiting = nil
	r.running = waiting != nil
	return waiting
}

// Close ends the round under way and waits until all are answered.
func (r *Rounds[T]) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.stop()
	r.wg.Wait()
}
