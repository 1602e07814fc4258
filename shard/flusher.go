package shard

import (
	"context"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
)

const (
	// gatherFor is how long the flusher waits, at most, for new writes from the callers that the
	// last tick has answered.
	gatherFor = time.Millisecond
	// If the last tick had fewer than gatherLeast operations, the flusher does not wait. So few
	// writes gain nothing from a shared entry.
	gatherLeast = 8
	// tickPatience is how long a tick waits for slow groups.
	tickPatience = 20 * time.Millisecond
	// nodeBytes limits the waiting writes of all groups of a node: as much as four groups may have.
	nodeBytes = 4 * queueBytes
)

// flusher proposes the waiting writes of all groups on a node at the same moment. So their entries
// share messages and fsyncs. That is a tick. There is only one tick at a time. Writes that arrive
// meanwhile wait for the next one. So the entries of a busy node become larger, and a single writer
// waits for nobody.
type flusher struct {
	wake    tasks.Signal // there may be new writes
	waiting atomic.Int64 // operations in the queues of all batchers
	bytes   atomic.Int64 // of these operations
	goal    atomic.Int64 // the number of waiting operations that wakes the flusher

	mu       sync.Mutex
	batchers []*batcher
}

func newFlusher() *flusher {
	f := &flusher{wake: tasks.NewSignal()}
	f.goal.Store(1)
	return f
}

func (f *flusher) join(b *batcher) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.batchers = append(slices.Clone(f.batchers), b)
}

func (f *flusher) leave(b *batcher) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.batchers = slices.DeleteFunc(slices.Clone(f.batchers), func(x *batcher) bool { return x == b })
}

// all returns the batchers. The slice is never changed.
func (f *flusher) all() []*batcher {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.batchers
}

// reserve counts n bytes for an operation, and reports whether there is room for them.
func (f *flusher) reserve(n int) bool {
	if f.bytes.Add(int64(n)) > nodeBytes {
		f.bytes.Add(-int64(n))
		return false
	}
	return true
}

// queued counts an operation that now waits. Its bytes were reserved before.
func (f *flusher) queued() {
	if f.waiting.Add(1) >= f.goal.Load() {
		f.wake.Send()
	}
}

// taken subtracts operations that no longer wait.
func (f *flusher) taken(ops, bytes int) {
	f.waiting.Add(-int64(ops))
	f.bytes.Add(-int64(bytes))
}

func (f *flusher) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	last := 0 // operations of the last tick
	for {
		select {
		case <-f.wake:
		case <-ctx.Done():
			return
		}
		f.gather(ctx, timer, last)
		runtime.Gosched() // connections that are being read can add to the batches
		f.goal.Store(math.MaxInt64)
		ops := f.tick(ctx, timer)
		f.goal.Store(1)
		if ops == 0 { // writes that came meanwhile have woken nobody
			ops = f.tick(ctx, timer)
		}
		if ops == 0 {
			continue
		}
		if last = ops; f.waiting.Load() > 0 {
			f.wake.Send()
		}
	}
}

// tick proposes what waits, and returns how many operations that were, once they are finished.
func (f *flusher) tick(ctx context.Context, timer *time.Timer) (ops int) {
	t := newTick()
	for _, b := range f.all() {
		ops += b.flush(t)
	}
	t.entryEnded() // what newTick counted
	if ops > 0 {
		t.wait(ctx, timer)
	}
	return ops
}

// gather waits until three quarters as many operations wait as the last tick had, but not for long.
func (f *flusher) gather(ctx context.Context, timer *time.Timer, last int) {
	if last < gatherLeast {
		return
	}
	goal := int64(last) * 3 / 4
	f.goal.Store(goal)
	timer.Reset(gatherFor)
	for f.waiting.Load() < goal {
		select {
		case <-f.wake:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// tick is a set of entries that were proposed at the same moment.
type tick struct {
	begun time.Time
	left  atomic.Int32 // entries in flight, and one while they are being proposed
	ended chan struct{}
}

func newTick() *tick {
	t := &tick{begun: time.Now(), ended: make(chan struct{})}
	t.left.Store(1)
	return t
}

func (t *tick) entryBegins() { t.left.Add(1) }

func (t *tick) entryEnded() {
	if t.left.Add(-1) == 0 {
		close(t.ended)
	}
}

// wait returns when all entries are finished, or when tickPatience is over.
func (t *tick) wait(ctx context.Context, timer *time.Timer) {
	timer.Reset(tickPatience)
	select {
	case <-t.ended:
	case <-timer.C:
	case <-ctx.Done():
	}
}
