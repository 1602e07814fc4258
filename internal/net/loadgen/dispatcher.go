package loadgen

import (
	"context"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// dispatcher is an open loop for callers that share their connections, so that it does not matter which of them sends a request.
//
// In a plain open loop, every idle caller claims a future request and sleeps on a timer of its own. With hundreds of callers, the
// timers and the cold stacks cost about as much as the client under test. The dispatcher has one timer, and hands each request to the
// caller that became idle last.
type dispatcher struct {
	*openLoop
	inboxes sync.Pool    // of empty channels for idle
	parked  tasks.Signal // a caller has joined an empty idle

	mu    sync.Mutex
	idle  []chan time.Duration // a stack; a caller receives the time at which its request was due
	ended bool
}

func newDispatcher(loop *openLoop) *dispatcher {
	d := &dispatcher{openLoop: loop, parked: tasks.NewSignal()}
	d.inboxes.New = func() any { return make(chan time.Duration, 1) }
	return d
}

func (d *dispatcher) take(_ context.Context, clock func() time.Duration, batch []Request) int {
	now := clock()
	if now >= d.limit {
		return 0
	}
	due, ok := d.claimDue(now)
	if !ok {
		due, ok = d.await()
	}
	if !ok {
		return 0
	}
	batch[0].start = int64(due)
	return 1
}

// await blocks until the caller is handed a request, or the load ends.
func (d *dispatcher) await() (due time.Duration, ok bool) {
	inbox := d.inboxes.Get().(chan time.Duration)
	if !d.park(inbox) {
		return 0, false
	}
	due, ok = <-inbox
	if ok {
		d.inboxes.Put(inbox)
	}
	return due, ok
}

// park adds a caller to the idle ones. It returns false if the load has ended.
func (d *dispatcher) park(inbox chan time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended {
		return false
	}
	d.idle = append(d.idle, inbox)
	if len(d.idle) == 1 {
		d.parked.Send()
	}
	return true
}

// run hands out requests until all are taken, or ctx ends.
func (d *dispatcher) run(ctx context.Context, clock func() time.Duration) {
	defer d.end()
	for ctx.Err() == nil {
		idle := d.dispatch(clock())
		next := d.next.Load()
		switch {
		case next >= d.total:
			return
		case idle > 0:
			tasks.Pause(ctx, max(d.dueAt(next)-clock(), time.Nanosecond)) // dueAt rounds down
		default:
			select {
			case <-d.parked:
			case <-ctx.Done():
			}
		}
	}
}

// dispatch hands the requests that are due to idle callers, and returns how many callers stay idle.
func (d *dispatcher) dispatch(now time.Duration) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.idle) > 0 {
		due, ok := d.claimDue(now)
		if !ok {
			break
		}
		last := len(d.idle) - 1
		d.idle[last] <- due
		d.idle = d.idle[:last]
	}
	return len(d.idle)
}

func (d *dispatcher) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ended = true
	for _, inbox := range d.idle {
		close(inbox)
	}
}
