package shard

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/txn"
)

// A quiet transaction over several groups is acknowledged before its participants have finished. This file lets Finish share an entry with
// later writes, and lets reads wait for it. See docs/decisions/0011-cross-group-transactions.md.

const (
	// cleanupPatience is how long a write that only cleans up waits for others. It is below the time after which a node repeats it.
	cleanupPatience = 50 * time.Millisecond
	// localPatience is how long a read at level Local waits for Finish. It must answer during an outage, too.
	localPatience = 250 * time.Millisecond
	// statusPatience is how long a status waits for Finish, so that its key counts show acknowledged transactions.
	statusPatience = 60 * time.Millisecond
	// maxLockedReads is how many reads of a group may wait for transactions at the same time.
	maxLockedReads = 4096
)

// patienceOf returns how long a write may wait for another one, or 0.
func (g *group) patienceOf(o op.Op) time.Duration {
	if o.Code() == op.CodeEndTxns || op.ConfirmsDeliveries(o) {
		return cleanupPatience
	}
	finish, _ := o.(op.Finish)
	if !finish.Commit || !compat.At(g.current().FeatureLevel).FewerRounds || !g.fsm.PreparedQuietly(finish.Attempt) {
		return 0
	}
	patience := g.flusher.CommitTime() // no later write would lose more than that
	if !txn.IsNumberOf(g.self, finish.Attempt.Number) {
		patience *= 2 // the reply and the client's next write travel between the nodes
	}
	return patience
}

// readFinished answers o from the present state, once no awaited transaction writes what it reads. The values of the answer are in
// memory that is reused, since reply keeps nothing.
func (r *replicaReader) readFinished(o op.Read, awaited raftfsm.Awaited, reply op.Replier) {
	released := r.tryRead(o, awaited, reply)
	switch {
	case released == nil:
		return
	case awaited == raftfsm.MaybeAcknowledged && !r.group.replica.Leads():
		reply.Reply(op.Fail(r.behind("has not finished a transaction")))
		return
	}
	started := r.waiting.Start(func() { r.awaitRead(o, awaited, released, reply) })
	if !started {
		r.stopWaiting(o, awaited, reply, op.Unavailable("%d reads of group %d wait for transactions, the limit, or the replica is stopping", maxLockedReads, r.group.id))
	}
}

// tryRead answers o and returns nil, or returns the channel to wait on.
func (r *replicaReader) tryRead(o op.Read, awaited raftfsm.Awaited, reply op.Replier) (released <-chan struct{}) {
	lent := r.values.Get().(*[]byte)
	res, memory, released := r.group.fsm.ReadFinished(*lent, o, awaited, r.clockFor(o), r.hint)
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

// awaitRead reads again whenever a transaction has released its keys.
func (r *replicaReader) awaitRead(o op.Read, awaited raftfsm.Awaited, released <-chan struct{}, reply op.Replier) {
	patience := consensus.ReadTimeout
	if awaited == raftfsm.AcknowledgedHere {
		patience = localPatience
	} else {
		r.resolve() // the coordinator may have died
	}
	ctx, cancel := context.WithTimeout(r.group.ctx, patience)
	defer cancel()
	defer r.group.batcher.Urge()()
	for released != nil {
		select {
		case <-released:
			released = r.tryRead(o, awaited, reply)
		case <-ctx.Done():
			r.stopWaiting(o, awaited, reply, op.Unavailable("a transaction that writes what is read is not finished yet"))
			return
		}
	}
}

// stopWaiting fails a read, unless its level allows the old state.
func (r *replicaReader) stopWaiting(o op.Read, awaited raftfsm.Awaited, reply op.Replier, why *op.Error) {
	res := op.Fail(why)
	if awaited == raftfsm.AcknowledgedHere {
		res, _ = r.group.fsm.ReadInto(nil, o, r.clockFor(o), r.hint)
	}
	reply.Reply(res)
}

// awaitFinished waits for the prepared transactions that may have been acknowledged.
func (g *group) awaitFinished(ctx context.Context) error {
	if !g.fsm.HasLocks() {
		return nil
	}
	defer g.batcher.Urge()()
	return g.fsm.AwaitFinished(ctx)
}

// finishedStatus is [Node.Status] after a short wait for such transactions in the groups that this node leads.
func (n *Node) finishedStatus(ctx context.Context) op.NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, statusPatience)
	defer cancel()
	for _, r := range n.replicas.all() {
		if r.group.replica.Leads() {
			_ = r.group.awaitFinished(ctx) // the status is needed most when a group is stuck
		}
	}
	return n.Status()
}
