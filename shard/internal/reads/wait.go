package reads

import (
	"container/heap"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// This file has the reads that wait for a change, see op.Awaiter, and the early wake-up of blocked clients.
//
//   - A waiting read takes no goroutine and no timer of its own.
//   - It gets exactly one reply: after a change, at its timeout, when its client has left, or when the replica stops.
//   - An early wake-up is only a hint. Its entry may never be committed.
//
// See docs/decisions/0045-feed.md and docs/decisions/0072-deliveries.md.

// MaxWaits is how many reads may wait at one group's replica.
const MaxWaits = 1 << 16

// maxStaleness is how old the state may be if a read has waited in vain. A replica that is cut off would never tell
// anything.
const maxStaleness = 2 * time.Second

type wait struct {
	replica *Replica
	op      op.Awaiter
	ends    time.Time
	client  op.Leaver // nil if the replier cannot tell

	// Under the lock of the waitList.
	due    time.Time // the timeout, or when the read should look again
	at     int       // in the heap, if it is listed
	listed bool

	mu     sync.Mutex
	reply  op.Replier // nil once it has the answer
	forget func()     // ends the wait for the next change
}

// await answers o when it has something to tell.
func (r *Replica) await(o op.Awaiter, reply op.Replier) {
	count := r.waits.count.Add(1)
	if count > MaxWaits {
		r.waits.count.Add(-1)
		reply.Reply(op.Fail(op.Unavailable("%d reads wait at this node's replica of group %d, the limit", MaxWaits, r.group.ID)))
		return
	}
	w := &wait{replica: r, op: o, reply: reply, ends: time.Now().Add(time.Duration(o.Patience()) * time.Millisecond)}
	w.client, _ = reply.(op.Leaver)
	w.poll()
}

// poll reads, and answers or waits for the next change.
func (w *wait) poll() {
	w.mu.Lock()
	if w.reply == nil {
		w.mu.Unlock()
		return
	}
	res, most, forget, ready := w.replica.group.FSM.Reads().Await(w.op, w.replica.group.Clock(), w.poll)
	if !ready {
		w.forget = forget
		due := w.ends
		if most > 0 && most < time.Until(due) {
			due = time.Now().Add(most)
		}
		w.replica.waits.schedule(w, due)
	}
	w.mu.Unlock()
	if ready {
		w.end(res)
	}
}

// timeOut answers from the present state, if the replica is not cut off.
func (w *wait) timeOut() {
	r := w.replica
	if r.group.Context.Err() != nil {
		w.end(op.Fail(op.Unavailable("this node's replica of group %d is stopping", r.group.ID)))
		return
	}
	r.group.Raft.Within(maxStaleness, func(fresh bool) {
		if !fresh {
			w.end(op.Fail(r.behindError("cannot show how old it is")))
			return
		}
		res, _ := r.group.FSM.Reads().ReadInto(nil, w.op, r.group.Clock(), nil)
		w.end(res)
	})
}

// end answers, unless somebody has answered before.
func (w *wait) end(res op.Result) {
	w.mu.Lock()
	reply := w.reply
	w.reply = nil
	if reply != nil && w.forget != nil {
		w.forget()
		w.replica.waits.remove(w)
	}
	w.mu.Unlock()
	if reply != nil {
		w.replica.waits.count.Add(-1)
		reply.Reply(res)
	}
}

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

// schedule sets the time at which w times out.
func (l *waitList) schedule(w *wait, due time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w.due = due
	if w.listed {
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
		w.timeOut()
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
	h[i].at = i
	h[j].at = j
}

func (h *waitHeap) Push(x any) {
	w := x.(*wait)
	w.at = len(*h)
	w.listed = true
	*h = append(*h, w)
}

func (h *waitHeap) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	(*h)[last], w.listed = nil, false
	*h = (*h)[:last]
	return w
}
