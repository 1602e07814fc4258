package shard

import (
	"sync"
	"time"

	"github.com/ringraft/ringraft/op"
)

// Reads that wait until they have something to tell, see op.Awaiter. They take no goroutine: a change of what
// they read wakes them, or the end of their patience. They also end when their client has left.

// maxWaits is how many reads may wait at one group's replica.
const maxWaits = 1 << 16

// proofAge is how old the state may be if a read has waited in vain. A replica that is cut off would never tell
// anything.
const proofAge = 2 * time.Second

type wait struct {
	group  *group
	op     op.Awaiter
	ends   time.Time
	client op.Leaver // nil if the replier cannot tell

	// Under the lock of the waitList.
	due    time.Time // the end of patience, or when the read should look again
	at     int       // in the heap, if it is listed
	listed bool

	mu     sync.Mutex
	reply  op.Replier // nil once it has the answer
	forget func()     // ends the wait for the next change
}

// await answers o when it has something to tell.
func (g *group) await(o op.Awaiter, reply op.Replier) {
	if g.waits.count.Add(1) > maxWaits {
		g.waits.count.Add(-1)
		reply.Reply(op.Fail(op.Unavailable("%d reads wait at this node's replica of group %d, the limit", maxWaits, g.id)))
		return
	}
	w := &wait{group: g, op: o, reply: reply, ends: time.Now().Add(time.Duration(o.Patience()) * time.Millisecond)}
	w.client, _ = reply.(op.Leaver)
	w.look()
}

// look reads, and answers or waits for the next change.
func (w *wait) look() {
	w.mu.Lock()
	if w.reply == nil {
		w.mu.Unlock()
		return
	}
	res, most, forget, ready := w.group.fsm.Await(w.op, w.group.clock(), w.look)
	if !ready {
		w.forget = forget
		due := w.ends
		if most > 0 && most < time.Until(due) {
			due = time.Now().Add(most)
		}
		w.group.waits.schedule(w, due)
	}
	w.mu.Unlock()
	if ready {
		w.end(res)
	}
}

// giveUp answers with what there is, if the replica is not cut off.
func (w *wait) giveUp() {
	g := w.group
	if g.ctx.Err() != nil {
		w.end(op.Fail(op.Unavailable("this node's replica of group %d is stopping", g.id)))
		return
	}
	g.replica.Within(proofAge, func(fresh bool) {
		if !fresh {
			w.end(op.Fail(g.behind("cannot show how old it is")))
			return
		}
		res, _ := g.fsm.ReadInto(nil, w.op, g.clock(), nil)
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
		w.group.waits.remove(w)
	}
	w.mu.Unlock()
	if reply != nil {
		w.group.waits.count.Add(-1)
		reply.Reply(res)
	}
}
