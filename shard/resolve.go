package shard

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/txn"
)

// maxResolved is how many transactions a group's leader resolves at a time.
const maxResolved = 64

// resolve finishes transactions that their coordinators have left open past the deadline. If a coordinator cannot be reached, it does not
// wait for that, and also ends its reservations. That is safe if the coordinator runs after all: the first decision stands. Only the leader
// does this.
func (g *group) resolve() {
	var abandoned func(op.Attempt) bool
	if gone := g.unreachable(); len(gone) > 0 {
		ofGone := func(number uint64) bool { return slices.Contains(gone, uint32(number>>32)) }
		abandoned = func(a op.Attempt) bool { return ofGone(a.Number) }
		g.reservations.ReleaseFunc(ofGone)
	}
	left := g.fsm.Abandoned(g.stamp(), maxResolved, abandoned)
	if len(left) == 0 {
		return
	}
	inBackground(&g.chores, &g.resolving, func() {
		ctx, cancel := context.WithTimeout(g.ctx, writeTimeout)
		defer cancel()
		inParallel(left, func(_ int, u raftfsm.Unresolved) { g.resolveOne(ctx, u) })
	})
}

// resolveOne finishes one transaction. For a part, it asks the home group for the decision, which
// is to abort if there was none. For a decision to commit, it tells the participants.
func (g *group) resolveOne(ctx context.Context, u raftfsm.Unresolved) {
	if u.Moved {
		if g.current().FeatureLevel >= op.EndedTxns {
			g.proposeAlone(ctx, op.EndTxns{Txns: []op.EndedTxn{{ID: u.Attempt.ID, Home: u.Attempt.Home, Outcome: op.Committed}}})
		}
		return
	}
	slots, commit := u.Participants, true
	if u.Part {
		res := g.do(ctx, op.Decide{Attempt: u.Attempt}, nil)
		if res.Err != nil {
			g.log.Debug("a transaction's outcome is not known yet", "home", u.Attempt.Home, "err", res.Err)
			return
		}
		slots, commit = []uint16{u.Slot}, res.Number == int64(op.Committed)
	}
	for _, slot := range slots {
		if res := g.do(ctx, op.Finish{Attempt: u.Attempt, OnSlot: slot, Commit: commit}, nil); res.Err != nil {
			g.log.Debug("a transaction's part is not finished yet", "slot", slot, "err", res.Err)
			return
		}
	}
	if !u.Part {
		g.do(ctx, op.Forget{Attempt: u.Attempt}, nil)
	}
}

// unreachable returns the hashes of the nodes that do not answer this one.
func (g *group) unreachable() (hashes []uint32) {
	for _, n := range g.current().Nodes {
		if n.ID != g.self && !g.peers.Reachable(n.ID) {
			hashes = append(hashes, txn.HashNode(n.ID))
		}
	}
	return hashes
}
