package cacheaside

import (
	"context"
	"fmt"
	"time"
)

// A flight takes its slot before it claims leases, so no other process waits behind this one's queue. A flight needs no slot if a source
// that has one waits for it, see nesting.go. So sources cannot use up the slots that they need themselves.

// Limit bounds how many sources run at a time.
type Limit struct{ slots chan struct{} }

// NewLimit returns a limit of n sources, which must be positive.
func NewLimit(n int) *Limit { return &Limit{slots: make(chan struct{}, n)} }

// slot is a place under a limit. The zero value is none.
type slot struct{ limit *Limit }

func (s slot) release() {
	if s.limit != nil {
		<-s.limit.slots
	}
}

// admit waits until the flight may run its source. Otherwise it ends the calls. A refresh does not wait.
func (f *flight) admit() (s slot, admitted bool) {
	limit := f.loads.Limit
	if f.loads.ctx.Err() != nil {
		f.fail(failure(context.Cause(f.loads.ctx)), f.calls...)
		return slot{}, false
	}
	if limit == nil {
		return slot{}, true
	}
	select {
	case limit.slots <- struct{}{}:
		f.isExempt.Store(true)
		return slot{limit}, true
	default:
	}
	if f.refreshes {
		f.finish(result{isRetry: true}, f.calls...)
		return slot{}, false
	}
	return f.queue(limit)
}

func (f *flight) queue(limit *Limit) (s slot, admitted bool) {
	setBlocked(f.calls, true)
	defer setBlocked(f.calls, false)
	timer := time.NewTimer(f.loads.Timeout)
	defer timer.Stop()
	for !f.isExempt.Load() {
		if f.callers.Load() == 0 {
			f.finish(result{isRetry: true}, f.calls...)
			return slot{}, false
		}
		select {
		case limit.slots <- struct{}{}:
			f.isExempt.Store(true)
			return slot{limit}, true
		case <-f.changed:
		case <-timer.C:
			err := fmt.Errorf("the limit of %d loaders had no room for %v: %w", cap(limit.slots), f.loads.Timeout, context.DeadlineExceeded)
			f.fail(failure(err), f.calls...)
			return slot{}, false
		case <-f.loads.ctx.Done():
			f.fail(failure(context.Cause(f.loads.ctx)), f.calls...)
			return slot{}, false
		}
	}
	return slot{}, true
}

func setBlocked(calls []*call, isBlocked bool) {
	for _, c := range calls {
		c.isBlocked.Store(isBlocked)
	}
}
