package reads

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// A quiet transaction over several groups is acknowledged before its participants have finished. This file lets Finish share an entry with
// later writes, and lets reads wait for it. See docs/decisions/0011-cross-group-transactions.md.

const (
	// localTimeout is how long a read at level Local waits for Finish. It must answer during an outage, too.
	localTimeout = 250 * time.Millisecond
	// maxLockedReads is how many reads of a group may wait for transactions at the same time.
	maxLockedReads = 4096
)

// readFinished answers o from the present state, once no awaited transaction writes what it reads. The values of the answer are in
// memory that is reused, since reply keeps nothing.
func (r *Replica) readFinished(o op.Read, noTouch bool, awaited raftfsm.Awaited, reply op.Replier) {
	released := r.tryRead(o, noTouch, awaited, reply)
	switch {
	case released == nil:
		return
	case awaited == raftfsm.MaybeAcknowledged && !r.group.Raft.Leads():
		reply.Reply(op.Fail(r.behindError("has not finished a transaction")))
		return
	}
	started := r.waiting.Start(func() { r.awaitRead(o, noTouch, awaited, released, reply) })
	if !started {
		r.stopWaiting(o, noTouch, awaited, reply, op.Unavailable("%d reads of group %d wait for transactions, the limit, or the replica is stopping", maxLockedReads, r.group.ID))
	}
}

// tryRead answers o and returns nil, or returns the channel to wait on.
func (r *Replica) tryRead(o op.Read, noTouch bool, awaited raftfsm.Awaited, reply op.Replier) (released <-chan struct{}) {
	lent := r.values.Get().(*[]byte)
	res, memory, released := r.group.FSM.Reads().ReadFinished(*lent, o, awaited, r.reading(r.clockFor(o), noTouch, reply))
	if released == nil {
		reply.Reply(res)
	}
	memory = reuse.Empty(memory)
	if cap(memory) <= keptMemory {
		*lent = memory
	}
	r.values.Put(lent)
	return released
}

// reading lets a reader that counts its memory reserve that first. reply may be nil.
func (r *Replica) reading(clock int64, noTouch bool, reply op.Replier) raftfsm.Reading {
	reader, _ := reply.(op.Reserver)
	return raftfsm.Reading{Clock: clock, Hint: r.hintUnless(noTouch), Reader: reader}
}

// awaitRead reads again whenever a transaction has released its keys.
func (r *Replica) awaitRead(o op.Read, noTouch bool, awaited raftfsm.Awaited, released <-chan struct{}, reply op.Replier) {
	timeout := consensus.ReadTimeout
	if awaited == raftfsm.AcknowledgedHere {
		timeout = localTimeout
	} else {
		r.resolve() // the coordinator may have died
	}
	ctx, cancel := context.WithTimeout(r.group.Context, timeout)
	defer cancel()
	defer r.group.Batcher.Urge()()
	for released != nil {
		select {
		case <-released:
			released = r.tryRead(o, noTouch, awaited, reply)
		case <-ctx.Done():
			r.stopWaiting(o, noTouch, awaited, reply, op.Unavailable("a transaction that writes what is read is not finished yet"))
			return
		}
	}
}

// stopWaiting fails a read, unless its level allows the old state.
func (r *Replica) stopWaiting(o op.Read, noTouch bool, awaited raftfsm.Awaited, reply op.Replier, why *op.Error) {
	res := op.Fail(why)
	if awaited == raftfsm.AcknowledgedHere {
		res, _ = r.group.FSM.Reads().ReadInto(nil, o, r.clockFor(o), r.hintUnless(noTouch))
	}
	reply.Reply(res)
}

// keptMemory is how many bytes of memory are kept from one answer for the next.
const keptMemory = 64 << 10
