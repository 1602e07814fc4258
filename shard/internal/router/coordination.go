package router

import (
	"context"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/batch"
	"github.com/ringraft/ringraft/shard/internal/forward"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/hosting"
	"github.com/ringraft/ringraft/shard/internal/routing"
	"github.com/ringraft/ringraft/shard/internal/txn"
	"github.com/ringraft/ringraft/shard/internal/writes"
)

// This file gives the coordinator of transactions the replicas on its node. See docs/decisions/0011-cross-group-transactions.md.

// coordinate runs a transaction over several groups. If the executor of another node has computed it, that node's replicas learn of the
// commit together with the answer: its next run reads them.
func (rt *Router) coordinate(m *placement.Map, o txnop.Txn, client origin.Origin) op.Result {
	res := rt.cfg.Coordinator.Run(m, o, client)
	number := txnop.ReservationOf(o.Compares)
	if number == 0 || txn.IsNumberOf(rt.cfg.Self, number) {
		return res
	}
	var written []op.GroupIndex
	_ = op.DecodeDetail(res.Detail, &written) // none after an abort
	for _, at := range written {
		g := rt.cfg.Replicas.Group(at.Group)
		for _, node := range m.Nodes {
			if g != nil && txn.IsNumberOf(node.ID, number) {
				g.Raft.Announce(node.ID)
			}
		}
	}
	return res
}

// LocalReplicas is the coordinator's access to the replicas on its node. It implements [txn.Followers] and [txn.LocalLeaders].
type LocalReplicas struct {
	Table     *hosting.Table
	Forwarder *forward.Forwarder
	Flusher   *batch.Flusher
}

// Forward stops waiting when the first group gets another leader.
func (l *LocalReplicas) Forward(ctx context.Context, groups []uint64, o txnop.Txn) (res op.Result, sent bool) {
	first := l.Table.Group(groups[0])
	if first == nil {
		return res, false
	}
	reign := first.Raft.LeaderContext() // before the leader: it may change meanwhile
	leader := first.Raft.Leader()
	if leader == "" || leader == first.Self {
		return res, false
	}
	for _, id := range groups[1:] {
		if g := l.Table.Group(id); g == nil || g.Raft.Leader() != leader {
			return res, false
		}
	}
	ctx, cancel := routing.WhileLeader(ctx, reign)
	defer cancel()
	return l.Forwarder.Forward(ctx, leader, op.Request{Op: o}), true
}

func (l *LocalReplicas) AwaitFinish(ctx context.Context, a op.Attempt, prepared op.GroupIndex) (finished bool) {
	g := l.Table.Group(prepared.Group)
	if g == nil {
		return false
	}
	ctx, cancel := routing.WhileLeader(ctx, g.Raft.LeaderContext())
	defer cancel()
	if r := l.Table.Reads(prepared.Group); r != nil {
		r.NoteReader()
	}
	if err := g.FSM.Wait(ctx, prepared.Index); err != nil {
		return false
	}
	_ = g.FSM.Txns().AwaitFinished(ctx) // it also waits for other attempts
	return !g.FSM.Txns().Prepared(a)
}

func (l *LocalReplicas) leading(id uint64) *writes.Writer {
	if w := l.Table.Writer(id); w != nil && w.Group.Raft.Leads() {
		return w
	}
	return nil
}

func (l *LocalReplicas) ExpectPrepare(group uint64) {
	if l.leading(group) != nil {
		l.Flusher.Expect()
	}
}

func (l *LocalReplicas) Finish(id uint64, o txnop.Finish) <-chan op.Result {
	w := l.leading(id)
	if w == nil {
		return nil
	}
	result := make(chan op.Result, 1)
	w.Write(op.Request{Op: o, Raw: group.Encode(o)}, group.ReplyFunc(func(res op.Result) { result <- op.Result{Err: res.Err, Index: res.Index} }))
	return result
}
