package batch

import (
	"context"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// gatherFor is how long the flusher waits for new writes from the callers that the last group commit has answered. It waits up to
	// maxGathers times while they keep coming: on a busy machine, or with reads between their writes, they need longer.
	gatherFor  = time.Millisecond
	maxGathers = 4
	// If the last group commit had fewer than gatherLeast operations, the flusher does not wait. So few
	// writes gain nothing from a shared entry.
	gatherLeast = 8
	// commitTimeout is how long a group commit waits for slow groups.
	commitTimeout = 20 * time.Millisecond
	// nodeBytes limits the waiting writes of all groups of a node: as much as four groups may have.
	nodeBytes = 4 * queueBytes
)

// Flusher proposes the waiting writes of all groups on a node at the same moment. So their entries
// share messages and fsyncs. That is a group commit. There is only one group commit at a time. Writes that arrive
// meanwhile wait for the next one. So the entries of a busy node become larger, and a single writer
// waits for nobody.
type Flusher struct {
	wake    tasks.Signal // there may be new writes
	waiting atomic.Int64 // operations in the queues of all batchers
	bytes   atomic.Int64 // of these operations
	goal    atomic.Int64 // the number of waiting operations that wakes the flusher

	deferred deferredWrites
	expected atomic.Int64 // writes that are about to be added, see Expect
	took     atomic.Int64 // by the last group commit, as a time.Duration

	mu       sync.Mutex
	batchers []*Batcher
}

// NewFlusher returns a flusher. It proposes nothing until Run is called.
func NewFlusher() *Flusher {
	f := &Flusher{wake: tasks.NewSignal()}
	f.goal.Store(1)
	return f
}

func (f *Flusher) register(b *Batcher) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.batchers = append(slices.Clone(f.batchers), b)
}

func (f *Flusher) unregister(b *Batcher) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.batchers = slices.DeleteFunc(slices.Clone(f.batchers), func(x *Batcher) bool { return x == b })
}

// all returns the batchers. The slice is never changed.
func (f *Flusher) all() []*Batcher {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.batchers
}

// Reserve counts n bytes for an operation, and reports whether there is room for them.
func (f *Flusher) Reserve(n int) bool {
	if f.bytes.Add(int64(n)) > nodeBytes {
		f.bytes.Add(-int64(n))
		return false
	}
	return true
}

// Unreserve returns the bytes of an operation that has waited outside a batcher.
func (f *Flusher) Unreserve(n int) { f.taken(0, n) }

// queued counts an operation that now waits. Its bytes were reserved before.
func (f *Flusher) queued() {
	if f.waiting.Add(1) >= f.goal.Load() {
		f.wake.Send()
	}
}

// taken subtracts operations that no longer wait.
func (f *Flusher) taken(ops, bytes int) {
	f.waiting.Add(-int64(ops))
	f.bytes.Add(-int64(bytes))
}

// Run makes group commits until ctx ends.
func (f *Flusher) Run(ctx context.Context) {
	defer f.stopDeferring()
	timer := time.NewTimer(0)
	defer timer.Stop()
	last := 0 // operations of the last group commit
	for {
		select {
		case <-f.wake:
		case <-ctx.Done():
			return
		}
		f.gather(ctx, timer, last)
		runtime.Gosched() // connections that are being read can add to the batches
		f.goal.Store(math.MaxInt64)
		ops := f.commit(ctx, timer)
		f.goal.Store(1)
		if ops == 0 { // writes that came meanwhile have woken nobody
			ops = f.commit(ctx, timer)
		}
		if ops == 0 {
			continue
		}
		if last = ops; f.waiting.Load() > 0 {
			f.wake.Send()
		}
	}
}

// commit proposes what waits, and returns how many operations that were, once they are finished.
func (f *Flusher) commit(ctx context.Context, timer *time.Timer) (ops int) {
	if f.waiting.Load() <= 0 {
		return 0
	}
	f.awaitExpected(ctx, timer)
	merged := f.addDeferred()
	t := newGroupCommit()
	needed := f.waiting.Load() > 0
	for _, b := range f.all() {
		if needed {
			b.Hurry()
		}
		ops += b.flush(t)
	}
	t.entryEnded() // what newGroupCommit counted
	if ops > 0 {
		t.wait(ctx, timer)
		f.took.Store(int64(time.Since(t.begun)))
	}
	return max(ops, merged)
}

// gather waits until three quarters as many operations wait as the last group commit had, unless they come too slowly for that.
func (f *Flusher) gather(ctx context.Context, timer *time.Timer, last int) {
	if last < gatherLeast {
		return
	}
	goal := int64(last) * 3 / 4
	f.goal.Store(goal)
	for left := int64(maxGathers - 1); left >= 0; left-- {
		before := f.waiting.Load()
		f.awaitWrites(ctx, timer, func() bool { return f.waiting.Load() >= goal })
		waiting := f.waiting.Load()
		reachable := waiting + left*(waiting-before)
		if waiting >= goal || reachable < goal {
			return
		}
	}
}

// awaitWrites waits until enough have arrived, for gatherFor at most.
func (f *Flusher) awaitWrites(ctx context.Context, timer *time.Timer, enough func() bool) {
	timer.Reset(gatherFor)
	for !enough() {
		select {
		case <-f.wake:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// CommitTime returns about how long a group commit makes the next one wait.
func (f *Flusher) CommitTime() time.Duration {
	return min(max(time.Duration(f.took.Load()), gatherFor), commitTimeout)
}

// Expect makes the next group commit wait for a call of Arrived, but not for long. So the parts of a transaction leave together.
func (f *Flusher) Expect() { f.expected.Add(1) }

// Arrived reports a write that may have been expected.
func (f *Flusher) Arrived() {
	if f.expected.Load() <= 0 {
		return
	}
	missing := f.expected.Add(-1)
	if missing == 0 {
		f.wake.Send()
	}
}

func (f *Flusher) awaitExpected(ctx context.Context, timer *time.Timer) {
	if f.expected.Load() == 0 {
		return
	}
	f.awaitWrites(ctx, timer, func() bool { return f.expected.Load() <= 0 })
	f.expected.Store(0)
}

// groupCommit is a set of entries that were proposed at the same moment.
type groupCommit struct {
	begun time.Time
	left  atomic.Int32 // entries in flight, and one while they are being proposed
	ended chan struct{}
}

func newGroupCommit() *groupCommit {
	t := &groupCommit{begun: time.Now(), ended: make(chan struct{})}
	t.left.Store(1)
	return t
}

func (t *groupCommit) entryBegins() { t.left.Add(1) }

func (t *groupCommit) entryEnded() {
	if t.left.Add(-1) == 0 {
		close(t.ended)
	}
}

// wait returns when all entries are finished, or when commitTimeout is over.
func (t *groupCommit) wait(ctx context.Context, timer *time.Timer) {
	timer.Reset(commitTimeout)
	select {
	case <-t.ended:
	case <-timer.C:
	case <-ctx.Done():
	}
}
