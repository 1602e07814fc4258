package batch

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// A scheduled write must be applied at exactly its due time, see [txnop.DueOf]. It joins the queue when that time has come, behind the writes
// that have arrived before, and ahead of all others. Until it is proposed, no entry gets a later time.
//
// So no write gets a time before its arrival, and no time to live is cut short.

const (
	// maxLateness is how far the time of an entry may be behind the leader's clock, in ms. After that, a scheduled write misses its time.
	maxLateness = 250
	// maxWait is how far ahead a due time may be, in ms.
	maxWait = txnop.MaxLead + op.MaxTxnSkew
)

type scheduledWrite struct {
	heldWrite
	due int64
}

// schedule has the writes that are not due yet. The batcher's lock guards it.
type schedule struct {
	writes []scheduledWrite // the earliest first
	timer  *time.Timer      // for the first one
	any    atomic.Bool      // there are writes; read without the lock
}

// AddAt is Add for a write with a due time. 0 is none.
func (b *Batcher) AddAt(due int64, raw, marks []byte, w op.Replier) {
	if due == 0 {
		b.Add(raw, marks, w)
		return
	}
	switch wait := due - b.stamp(); {
	case wait < 0:
		b.Add(raw, marks, w)
	case wait > maxWait:
		w.Reply(op.Fail(op.Unavailable("the write is due in %d ms, and the limit is %d: check the clocks of the nodes", wait, maxWait)))
	default:
		b.addScheduled(scheduledWrite{newHeldWrite(raw, marks, w), due})
	}
}

func (b *Batcher) addScheduled(w scheduledWrite) {
	b.mu.Lock()
	err := b.admitLocked(len(w.raw))
	if err == nil {
		s := &b.schedule
		s.writes = append(s.writes, w)
		slices.SortStableFunc(s.writes, func(x, y scheduledWrite) int { return cmp.Compare(x.due, y.due) })
		s.any.Store(true)
	}
	b.mu.Unlock()
	if err != nil {
		w.reply.Reply(op.Fail(err))
	}
	b.queueDue()
}

// queueDue moves the writes whose time has come to the queue.
func (b *Batcher) queueDue() {
	if !b.schedule.any.Load() {
		return
	}
	now := b.stamp()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queueDueLocked(now)
}

func (b *Batcher) queueDueLocked(now int64) {
	s := &b.schedule
	for len(s.writes) > 0 && s.writes[0].due <= now {
		w := s.writes[0]
		s.writes = slices.Delete(s.writes, 0, 1)
		b.queuePiggybackedLocked()
		b.appendLocked(w.raw, w.marks, w.reply)
		b.queue[len(b.queue)-1].due = w.due
		b.Flusher.queued()
	}
	if s.timer != nil {
		s.timer.Stop()
	}
	s.any.Store(len(s.writes) > 0)
	if len(s.writes) > 0 {
		s.timer = time.AfterFunc(time.Duration(s.writes[0].due-now)*time.Millisecond, b.queueDue)
	}
}

// timeOf returns the time for the entry of a batch that has left the queue.
func (b *Batcher) timeOf(taken *batch) int64 {
	now := b.stamp()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queueDueLocked(now)
	due := taken.due
	for _, next := range b.queue {
		due = cmp.Or(due, next.due)
	}
	if due == 0 || now-due > maxLateness {
		return now
	}
	return due
}
