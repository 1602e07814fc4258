package txn

import (
	"context"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// If another node leads all groups of a quiet transaction, each step would be a call to it. So that node coordinates, in one call. The
// attempt keeps the number of this node, which therefore ends it if the answer is lost, or if Finish does not arrive.

// Followers are the replicas on the coordinator's node that follow other nodes.
type Followers interface {
	// Forward sends o to the other node that leads all the groups. It returns false, and sends nothing, if there is no such node.
	Forward(ctx context.Context, groups []uint64, o txnop.Txn) (res op.Result, sent bool)
	// AwaitFinish waits until a replica has applied an index and has finished its part in an attempt. finished is false if ctx ends
	// before that, or if the group gets another leader.
	AwaitFinish(ctx context.Context, a op.Attempt, prepared op.GroupIndex) (finished bool)
}

// delegate returns false if this node must coordinate.
func (t *transaction) delegate(ctx context.Context, o txnop.Txn) (res op.Result, delegated bool) {
	if t.acknowledged == nil || !IsNumberOf(t.coordinator.Self, t.attempt.Number) { // a transaction is forwarded only once
		return res, false
	}
	groups := []uint64{t.home.group}
	for _, p := range t.others {
		groups = append(groups, p.group)
	}
	attempt := origin.Attempt{Forwarded: true, Group: t.home.group}
	if origin.Check(t.client, attempt) != origin.Proceed {
		return res, false
	}
	wanted, cancel := origin.WhileWanted(origin.With(ctx, t.client), attempt)
	res, delegated = t.coordinator.Followers.Forward(wanted, groups, o)
	cancel()
	switch {
	case !delegated:
	case res.Err.Is(op.ErrUnknownOutcome):
		res = t.takeOver(ctx)
	case res.Err == nil && !res.Unmet:
		t.followFinish(ctx, res.Detail)
	}
	return res, delegated
}

// takeOver aborts the attempt unless it is decided, and finishes it.
func (t *transaction) takeOver(ctx context.Context) op.Result {
	res := t.do(ctx, consensus.WriteTimeout, t.home, txnop.Decide{Attempt: t.attempt})
	if res.Err != nil {
		return op.Fail(errUndecided(res.Err))
	}
	if res.Number == int64(op.Undecided) {
		return op.Fail(errForgotten())
	}
	committed := res.Number == int64(op.Committed) || res.Found // of an ended transaction, the home group knows only the id
	t.finishForLeader(ctx, committed)
	if !committed {
		return op.Fail(errAborted())
	}
	return t.answer()
}

// finishForLeader sends Finish in place of the node that has coordinated. It must not end the transaction: after a split, that node may have
// prepared further parts, and these need the decision. The home group knows them all, and ends it after the deadline.
func (t *transaction) finishForLeader(ctx context.Context, committed bool) {
	for _, p := range t.others {
		p.doubted = true // the other node's Prepare may still arrive
	}
	t.finish(ctx, committed)
}

// followFinish counts the transaction as acknowledged until the replicas here have finished it. detail has the indexes of its answer.
func (t *transaction) followFinish(ctx context.Context, detail []byte) {
	var indexes []op.GroupIndex
	if err := op.DecodeDetail(detail, &indexes); err != nil {
		return // the caller then reads from each group, which waits for Finish
	}
	remove := t.acknowledged.add(t.attempt)
	t.inBackground(func() {
		finished := t.awaitFinish(ctx, indexes)
		if !finished { // the other node may have failed. New leaders would wait for the deadline, because this node is alive
			t.finishForLeader(ctx, true)
		}
		remove()
	})
}

// awaitFinish reports whether the replicas here have finished the attempt in time.
func (t *transaction) awaitFinish(ctx context.Context, indexes []op.GroupIndex) (finished bool) {
	ctx, cancel := context.WithTimeout(ctx, consensus.CallTimeout)
	defer cancel()
	for _, at := range indexes {
		finished = t.coordinator.Followers.AwaitFinish(ctx, t.attempt, at)
		if !finished {
			return false
		}
	}
	return true
}
