package shard

import (
	"container/heap"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/op"
)

// waitList has the reads that wait at one replica. They share one timer. With a timer each, thousands could start a goroutine at the
// same moment, and the stacks would take more memory than their clients were charged for.
type waitList struct {
	count atomic.Int64 // with those that are being answered

	mu       sync.Mutex
	byTime   waitHeap
	timer    *time.Timer // until the first one is due, or earlier
	expiring bool        // a goroutine answers those that are due
	stopped  bool        // all are due
}

// schedule sets the time at which w gives up.
func (l *waitList) schedule(w *wait, due time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.due = due; w.listed {
		heap.Fix(&l.byTime, w.at)
	} else {
		heap.Push(&l.byTime, w)
	}
	if w.at == 0 {
		l.armLocked()
	}
}

func (l *waitList) remove(w *wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.listed {
		heap.Remove(&l.byTime, w.at)
	}
}

// stop ends all waits, and those that come later.
func (l *waitList) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	if l.timer != nil {
		l.timer.Reset(0)
	}
}

// leftLocked returns the time until the first wait is due. There must be one.
func (l *waitList) leftLocked() time.Duration {
	if l.stopped {
		return 0
	}
	return time.Until(l.byTime[0].due)
}

func (l *waitList) armLocked() {
	switch {
	case len(l.byTime) == 0:
	case l.timer == nil:
		l.timer = time.AfterFunc(l.leftLocked(), l.expire)
	default:
		l.timer.Reset(l.leftLocked())
	}
}

// expire answers the waits that are due, one after the other.
func (l *waitList) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expiring {
		return
	}
	l.expiring = true
	for len(l.byTime) > 0 && l.leftLocked() <= 0 {
		w := heap.Pop(&l.byTime).(*wait)
		l.mu.Unlock()
		w.giveUp()
		l.mu.Lock()
	}
	l.expiring = false
	l.armLocked()
}

// dropAbandoned ends the waits whose clients have left.
func (l *waitList) dropAbandoned() {
	var abandoned []*wait
	l.mu.Lock()
	for _, w := range l.byTime {
		if w.client != nil && w.client.Left() {
			abandoned = append(abandoned, w)
		}
	}
	l.mu.Unlock()
	for _, w := range abandoned {
		w.end(op.Result{}) // nobody reads it, and it is no failure of the node
	}
}

// waitHeap is for container/heap.
type waitHeap []*wait

func (h waitHeap) Len() int           { return len(h) }
func (h waitHeap) Less(i, j int) bool { return h[i].due.Before(h[j].due) }

func (h waitHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].at, h[j].at = i, j
}

func (h *waitHeap) Push(x any) {
	w := x.(*wait)
	w.at, w.listed = len(*h), true
	*h = append(*h, w)
}

func (h *waitHeap) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	(*h)[last], w.listed = nil, false
	*h = (*h)[:last]
	return w
}
