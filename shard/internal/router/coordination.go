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
	"github.com/ringraft/ringraft/shard/internal/reads"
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

// Followers returns the coordinator's access to the followers on a node.
func Followers(replicas *hosting.Table, forwarder *forward.Forwarder) txn.Followers {
	return localFollowers{reads: replicas.Reads, group: replicas.Group, forward: forwarder.Forward}
}

// LocalLeaders returns the coordinator's access to the leaders on a node.
func LocalLeaders(replicas *hosting.Table, flusher *batch.Flusher) txn.LocalLeaders {
	return localLeaders{writer: replicas.Writer, flusher: flusher}
}

type localFollowers struct {
	group   func(id uint64) *group.Group
	reads   func(id uint64) *reads.Replica
	forward func(ctx context.Context, node string, req op.Request) op.Result
}

// Forward stops waiting when the first group gets another leader.
func (l localFollowers) Forward(ctx context.Context, groups []uint64, o txnop.Txn) (res op.Result, sent bool) {
	first := l.group(groups[0])
	if first == nil {
		return res, false
	}
	reign := first.Raft.LeaderContext() // before the leader: it may change meanwhile
	leader := first.Raft.Leader()
	if leader == "" || leader == first.Self {
		return res, false
	}
	for _, id := range groups[1:] {
		if g := l.group(id); g == nil || g.Raft.Leader() != leader {
			return res, false
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(reign, cancel)()
	return l.forward(ctx, leader, op.Request{Op: o}), true
}

func (l localFollowers) AwaitFinish(ctx context.Context, a op.Attempt, prepared op.GroupIndex) (finished bool) {
	g := l.group(prepared.Group)
	if g == nil {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(g.Raft.LeaderContext(), cancel)()
	if r := l.reads(prepared.Group); r != nil {
		r.NoteReader()
	}
	if err := g.FSM.Wait(ctx, prepared.Index); err != nil {
		return false
	}
	_ = g.FSM.Txns().AwaitFinished(ctx) // it also waits for other attempts
	return !g.FSM.Txns().Prepared(a)
}

type localLeaders struct {
	writer  func(id uint64) *writes.Writer
	flusher *batch.Flusher
}

func (l localLeaders) leading(id uint64) *writes.Writer {
	if w := l.writer(id); w != nil && w.Group.Raft.Leads() {
		return w
	}
	return nil
}

func (l localLeaders) ExpectPrepare(group uint64) {
	if l.leading(group) != nil {
		l.flusher.Expect()
	}
}

func (l localLeaders) Finish(id uint64, o txnop.Finish) <-chan op.Result {
	w := l.leading(id)
	if w == nil {
		return nil
	}
	result := make(chan op.Result, 1)
	w.Write(op.Request{Op: o, Raw: group.Encode(o)}, group.ReplyFunc(func(res op.Result) { result <- op.Result{Err: res.Err, Index: res.Index} }))
	return result
}
