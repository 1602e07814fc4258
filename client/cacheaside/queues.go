package cacheaside

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
)

// Each step has a queue to each group, with a few requests under way. Further items wait in it, and the next request takes them all.
// So an idle queue delays nothing, and a burst neither fills the connections nor uses up the time limits of its requests.

// parallelRequests returns how many requests a queue has under way. A write costs a commit, however few keys it has.
func (s step) parallelRequests() int {
	if s.writes() {
		return 2
	}
	return 4
}

type queueID struct {
	kind  step
	group uint64
}

type sendQueue struct {
	items   []*item
	senders int  // goroutines
	isBusy  bool // its last batch had several items, so the next one probably will
}

type sendQueues struct {
	mu   sync.Mutex
	byID map[queueID]*sendQueue
}

// submission stands for the items of one caller.
type submission struct {
	ctx     context.Context
	pending atomic.Int64
	done    chan struct{}
}

// share is send, in requests that other callers use too. If ctx ends first, the caller may look only at the items that are answered.
func (s *Sender) share(ctx context.Context, kind step, items []*item) {
	if len(items) == 0 {
		return
	}
	answered := s.sendAlone(ctx, kind, items)
	if !answered {
		answered = s.queue(ctx, kind, items)
	}
	if !answered {
		return
	}
	var locked []*item // they wait in a request of their own
	for _, it := range items {
		if it.err != nil && errors.Is(it.err, op.ErrLocked) {
			locked = append(locked, it)
		}
	}
	if len(locked) > 0 {
		s.send(ctx, kind, locked, false)
	}
}

// sendAlone spares a single item the way through another goroutine, if its queue is idle. Otherwise it returns false.
func (s *Sender) sendAlone(ctx context.Context, kind step, items []*item) (sent bool) {
	if len(items) > 1 {
		return false
	}
	s.queues.mu.Lock()
	q := s.queues.queueLocked(queueID{kind, s.cluster.groupOf(items[0].key)})
	isIdle := q.senders == 0 && !q.isBusy
	if isIdle {
		q.senders++
	}
	s.queues.mu.Unlock()
	if !isIdle {
		return false
	}
	s.sendBatch(ctx, kind, items, true)
	s.queues.mu.Lock()
	defer s.queues.mu.Unlock()
	if len(q.items) == 0 {
		q.senders--
	} else {
		go s.drain(kind, q)
	}
	return true
}

// queue returns false if ctx ends before all items are answered.
func (s *Sender) queue(ctx context.Context, kind step, items []*item) (answered bool) {
	t := &submission{ctx: ctx, done: make(chan struct{})}
	t.pending.Store(int64(len(items)))
	for _, it := range items {
		it.submission = t
	}
	for _, ofGroup := range s.byGroup(items) {
		s.enqueue(queueID{kind, s.cluster.groupOf(ofGroup[0].key)}, ofGroup)
	}
	select {
	case <-t.done:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *Sender) enqueue(id queueID, items []*item) {
	s.queues.mu.Lock()
	defer s.queues.mu.Unlock()
	q := s.queues.queueLocked(id)
	q.items = append(q.items, items...)
	if q.senders < id.kind.parallelRequests() {
		q.senders++
		go s.drain(id.kind, q)
	}
}

func (all *sendQueues) queueLocked(id queueID) *sendQueue {
	q := all.byID[id]
	if q == nil {
		if all.byID == nil {
			all.byID = map[queueID]*sendQueue{}
		}
		q = new(sendQueue)
		all.byID[id] = q
	}
	return q
}

// drain ends with the queue. A request has the values of its first caller's context.
func (s *Sender) drain(kind step, q *sendQueue) {
	for {
		s.queues.gather(q)
		batch := s.queues.dequeue(q)
		if len(batch) == 0 {
			return
		}
		batch = slices.DeleteFunc(batch, func(it *item) bool { return it.submission.ctx.Err() != nil })
		if len(batch) > 0 {
			s.sendBatch(context.WithoutCancel(batch[0].submission.ctx), kind, batch, true)
		}
		for _, it := range batch {
			left := it.submission.pending.Add(-1)
			if left == 0 {
				close(it.submission.done)
			}
		}
	}
}

// gather lets other goroutines run while that fills the queue. The callers of the last answer then share the next request, too.
func (all *sendQueues) gather(q *sendQueue) {
	for before := 0; ; {
		all.mu.Lock()
		queued := len(q.items)
		all.mu.Unlock()
		if queued <= before || queued >= op.MaxKeys {
			return
		}
		before = queued
		runtime.Gosched()
	}
}

// dequeue returns the next batch. If there is none, the goroutine must end.
func (all *sendQueues) dequeue(q *sendQueue) []*item {
	all.mu.Lock()
	defer all.mu.Unlock()
	n := batchLen(q.items)
	batch := q.items[:n:n]
	q.items = q.items[n:]
	if len(q.items) == 0 {
		q.items = nil
	}
	if n == 0 {
		q.senders--
	} else {
		q.isBusy = n > 1
	}
	return batch
}
