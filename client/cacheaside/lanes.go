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

// Each step has a lane to each group, with a few requests under way. Further items wait in its queue, and the next request takes them all.
// So an idle lane delays nothing, and a burst neither fills the connections nor uses up the time limits of its requests.

// parallelRequests returns how many requests a lane has under way. A write costs a commit, however few keys it has.
func (s step) parallelRequests() int {
	if s.writes() {
		return 2
	}
	return 4
}

type laneID struct {
	kind  step
	group uint64
}

type lane struct {
	queue   []*item
	senders int  // goroutines
	isBusy  bool // its last batch had several items, so the next one probably will
}

type lanes struct {
	mu   sync.Mutex
	byID map[laneID]*lane
}

// ticket stands for the items of one caller.
type ticket struct {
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

// sendAlone spares a single item the way through another goroutine, if its lane is idle. Otherwise it returns false.
func (s *Sender) sendAlone(ctx context.Context, kind step, items []*item) (sent bool) {
	if len(items) > 1 {
		return false
	}
	s.lanes.mu.Lock()
	l := s.lanes.laneLocked(laneID{kind, s.cluster.groupOf(items[0].key)})
	isIdle := l.senders == 0 && !l.isBusy
	if isIdle {
		l.senders++
	}
	s.lanes.mu.Unlock()
	if !isIdle {
		return false
	}
	s.sendBatch(ctx, kind, items, true)
	s.lanes.mu.Lock()
	defer s.lanes.mu.Unlock()
	if len(l.queue) == 0 {
		l.senders--
	} else {
		go s.drain(kind, l)
	}
	return true
}

// queue returns false if ctx ends before all items are answered.
func (s *Sender) queue(ctx context.Context, kind step, items []*item) (answered bool) {
	t := &ticket{ctx: ctx, done: make(chan struct{})}
	t.pending.Store(int64(len(items)))
	for _, it := range items {
		it.ticket = t
	}
	for _, ofGroup := range s.byGroup(items) {
		s.enqueue(laneID{kind, s.cluster.groupOf(ofGroup[0].key)}, ofGroup)
	}
	select {
	case <-t.done:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *Sender) enqueue(id laneID, items []*item) {
	s.lanes.mu.Lock()
	defer s.lanes.mu.Unlock()
	l := s.lanes.laneLocked(id)
	l.queue = append(l.queue, items...)
	if l.senders < id.kind.parallelRequests() {
		l.senders++
		go s.drain(id.kind, l)
	}
}

func (all *lanes) laneLocked(id laneID) *lane {
	l := all.byID[id]
	if l == nil {
		if all.byID == nil {
			all.byID = map[laneID]*lane{}
		}
		l = new(lane)
		all.byID[id] = l
	}
	return l
}

// drain ends with the queue. A request has the values of its first caller's context.
func (s *Sender) drain(kind step, l *lane) {
	for {
		s.lanes.gather(l)
		batch := s.lanes.dequeue(l)
		if len(batch) == 0 {
			return
		}
		batch = slices.DeleteFunc(batch, func(it *item) bool { return it.ticket.ctx.Err() != nil })
		if len(batch) > 0 {
			s.sendBatch(context.WithoutCancel(batch[0].ticket.ctx), kind, batch, true)
		}
		for _, it := range batch {
			left := it.ticket.pending.Add(-1)
			if left == 0 {
				close(it.ticket.done)
			}
		}
	}
}

// gather lets other goroutines run while that fills the queue. The callers of the last answer then share the next request, too.
func (all *lanes) gather(l *lane) {
	for before := 0; ; {
		all.mu.Lock()
		queued := len(l.queue)
		all.mu.Unlock()
		if queued <= before || queued >= op.MaxKeys {
			return
		}
		before = queued
		runtime.Gosched()
	}
}

// dequeue returns the next batch. If there is none, the goroutine must end.
func (all *lanes) dequeue(l *lane) []*item {
	all.mu.Lock()
	defer all.mu.Unlock()
	n := batchLen(l.queue)
	batch := l.queue[:n:n]
	l.queue = l.queue[n:]
	if len(l.queue) == 0 {
		l.queue = nil
	}
	if n == 0 {
		l.senders--
	} else {
		l.isBusy = n > 1
	}
	return batch
}
