package budget

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// reviewPeriod is the time between reviews while memory is short. A new waiter or a large change starts one at once.
const reviewPeriod = 20 * time.Millisecond

type waitKind int

const (
	reservation waitKind = iota
	strangersReservation
	backpressure // see Account.AwaitRoom
	pacing       // see Part.Grow
)

// waiter is a request in the queue of a budget.
type waiter struct {
	seat      *seat
	kind      waitKind
	purpose   Purpose
	bytes     int64 // beyond those that the account holds
	ticket    int64
	continues bool // the request has reserved memory before
	trying    bool // it leaves after one review

	claim    func() claim.Claim // may be nil
	asked    tasks.Signal       // a review wants the claim
	approved atomic.Bool

	done chan struct{} // closed under the account's lock
	err  error
}

func (w *waiter) reserves() bool { return w.kind == reservation || w.kind == strangersReservation }

func (w *waiter) wait(deadline time.Time) error {
	w.done = make(chan struct{})
	w.asked = tasks.NewSignal()
	w.seat.budget.queue.add(w)
	late := time.NewTimer(time.Until(deadline))
	defer late.Stop()
	for {
		select {
		case <-w.done:
			return w.err
		case <-w.asked:
			w.presentClaim()
		case <-late.C:
			w.finish(w.shortage())
		case <-w.seat.account.interruption():
			w.finish(w.shortage())
		}
	}
}

func (w *waiter) shortage() *Shortage {
	return &Shortage{Wanted: w.seat.granted.Load() + w.lacks(), whose: w.seat.budget.Whose}
}

func (w *waiter) lacks() int64 {
	w.seat.account.mu.Lock()
	defer w.seat.account.mu.Unlock()
	return w.seat.lacksLocked(w.bytes)
}

// finish ends the wait with a refusal, or with nil for a grant. Only the first call counts.
func (w *waiter) finish(refusal error) {
	a := w.seat.account
	a.mu.Lock()
	defer a.mu.Unlock()
	select {
	case <-w.done:
		return
	default:
	}
	if refusal == nil && w.reserves() {
		a.beginRequestLocked() // another request of the connection may have ended meanwhile
		w.seat.grantLocked(w.bytes, w.purpose)
	}
	w.seat.budget.queue.remove(w)
	w.err = refusal
	close(w.done)
}

// queue has the waiters of a budget, and runs one review at a time. It has no goroutine between reviews.
type queue struct {
	review  func(waiters []*waiter, shortSince time.Time) (short bool)
	length  atomic.Int64
	tickets atomic.Int64
	due     atomic.Bool // a further review will begin at once

	mu         sync.Mutex
	waiters    []*waiter // by ticket
	running    bool
	shortSince time.Time // zero unless the last review has found memory short
	timer      *time.Timer
}

func (q *queue) add(w *waiter) {
	q.mu.Lock()
	at, _ := slices.BinarySearchFunc(q.waiters, w.ticket+1, func(other *waiter, ticket int64) int { return cmp.Compare(other.ticket, ticket) })
	q.waiters = slices.Insert(q.waiters, at, w)
	q.length.Add(1)
	q.mu.Unlock()
	q.wake()
}

func (q *queue) remove(w *waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.Index(q.waiters, w)
	q.waiters = slices.Delete(q.waiters, at, at+1)
	q.length.Add(-1)
}

// wake starts a review.
func (q *queue) wake() {
	if q.due.Load() {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.due.Store(true)
	if !q.running {
		q.running = true
		go q.run()
	}
}

func (q *queue) run() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.timer != nil {
		q.timer.Stop()
	}
	for q.due.Load() {
		q.due.Store(false)
		waiters := slices.Clone(q.waiters)
		since := cmp.Or(q.shortSince, time.Now())
		q.mu.Unlock()
		short := q.review(waiters, since)
		q.mu.Lock()
		q.shortSince = time.Time{}
		if short {
			q.shortSince = since
		}
	}
	q.running = false
	if !q.shortSince.IsZero() {
		q.timer = time.AfterFunc(reviewPeriod, q.wake)
	}
}
