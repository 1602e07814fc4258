package shard

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/timing"
	"github.com/ringraft/ringraft/shard/internal/txn"
)

// This file has a node's periodic work. A group's leader removes expired records, puts back undelivered elements, and finishes
// abandoned transactions.
//
//   - Replicated state changes only through the log, so all replicas do the same.
//   - The loop never waits for another node. Such work runs in the background, once at a time per kind and group.
//
// See docs/decisions/0011-cross-group-transactions.md and docs/decisions/0072-deliveries.md.

const (
	// balanceBeats and auditBeats are how many beats pass between checks for a better leader, and
	// between comparisons of digests: about a second, and two.
	balanceBeats = 7
	auditBeats   = 13
)

// maintenance is a node's periodic work.
type maintenance struct {
	ctx             context.Context // ends with the node
	meta            func() *metaReplica
	groups          func() []*group
	followRestore   func(*group)
	splitRoom       splitRoom
	checkMajorities func()
	checkClock      func()

	urgent atomic.Bool // see balanceSoon
}

// balanceSoon lets the leaders here look for better ones at the next beat.
func (mt *maintenance) balanceSoon() { mt.urgent.Store(true) }

// run does the periodic work of all groups in one goroutine. With a ticker per group, many idle
// groups would cost a node more than everything else. Work that waits for other nodes runs beside
// it.
func (mt *maintenance) run() {
	for beat := 1; tasks.Pause(mt.ctx, consensus.UntilNext(timing.Tick)); beat++ {
		mt.checkClock()
		mt.checkMajorities()
		urgent := mt.urgent.Swap(false)
		balance := urgent || beat%balanceBeats == 0
		if balance {
			if m := mt.meta(); m != nil {
				m.replica.CheckCommits()
				m.manage()
			}
		}
		for _, g := range mt.groups() {
			g.maintain()
			g.upToDate() // so that the first probe finds the answer
			g.waits.dropAbandoned()
			mt.followRestore(g)
			mt.splitRoom.maintain(g)
			g.followRole()
			if balance {
				g.replica.CheckCommits()
				g.checkLeader()
				g.members.check()
				g.warnOfEvictions()
			}
			if beat%auditBeats == 0 {
				g.auditor.audit()
			}
		}
	}
}

// maintain is what a leader does at every beat.
func (g *group) maintain() {
	if !g.replica.Leads() || g.fsm.Lineage().Follows != 0 || !g.time.Settled() {
		g.clockWatch.aheadSince = time.Time{}
		return
	}
	g.endSplit()
	g.sweep()
	g.configure()
	g.resolve()
	g.requeue()
	g.adjustClock()
}

// checkLeader checks whether another replica should lead, and whether Raft is stuck.
func (g *group) checkLeader() {
	if g.mayHandOver() {
		g.background.StartUnlessRunning(&g.balancing, g.balance)
	}
	g.unstick()
}

// sweepLimit is how many expired records one operation removes. With more, Apply would block when a
// million keys expire together.
const sweepLimit = 512

// replyFunc is an op.Replier for operations that the node proposes itself.
type replyFunc func(op.Result)

func (f replyFunc) Reply(res op.Result) { f(res) }

// commandOf encodes an operation that the node proposes itself.
func commandOf(o op.Write) []byte { return op.AppendCommand(nil, op.Command{Op: o}) }

// sweep proposes to remove expired records. Only the leader does this, so all replicas remove the
// same ones. If more have expired, it continues by itself.
func (g *group) sweep() {
	if !g.replica.Leads() || !g.fsm.SweepDue(g.now()) || !g.sweeping.CompareAndSwap(false, true) {
		return
	}
	sweep := op.Sweep{Limit: sweepLimit}
	g.propose(sweep, commandOf(sweep), replyFunc(func(res op.Result) {
		g.sweeping.Store(false)
		if res.Err == nil && res.Number == sweepLimit {
			g.sweep()
		}
	}))
}

// maxRequeued is how many deliveries a group's leader puts back at a time.
const maxRequeued = 512

// requeue puts back the elements that nodes have popped for clients, and did not deliver in time. Most often such a node has died. Only
// the leader does this.
func (g *group) requeue() {
	back := g.fsm.Undelivered(g.now(), maxRequeued, g.gone)
	if len(back) == 0 || !g.requeuing.CompareAndSwap(false, true) {
		return
	}
	for i, o := range back {
		last := i == len(back)-1
		g.propose(o, commandOf(o), replyFunc(func(res op.Result) {
			if res.Unmet {
				g.log.Warn("an element is lost that was on its way to a client: its key has another type now", "slot", g.hash.SlotAt(o, 0))
			}
			if last {
				g.requeuing.Store(false)
			}
		}))
	}
}

// gone reports whether this node does not reach the one that has popped elements.
func (g *group) gone(source op.DeliverySource) bool {
	return !slices.ContainsFunc(g.current().Nodes, func(n placement.Node) bool {
		return source.Of(n.ID) && (n.ID == g.self || g.peers.Reachable(n.ID))
	})
}

// maxResolved is how many transactions a group's leader resolves at a time.
const maxResolved = 64

// resolve finishes transactions that their coordinators have left open past the deadline. If a coordinator cannot be reached, it does not
// wait for that, and also ends its reservations. That is safe if the coordinator runs after all: the first decision stands. Only the leader
// does this.
func (g *group) resolve() {
	gone := g.unreachable()
	ofGone := func(number uint64) bool { return slices.Contains(gone, uint32(number>>32)) }
	if len(gone) > 0 {
		g.reservations.ReleaseFunc(ofGone)
	}
	var abandoned func(op.Attempt) bool
	if age := time.Since(g.opened).Milliseconds(); len(gone) > 0 || age < op.TxnPatience {
		opened := g.clock() - age
		abandoned = func(a op.Attempt) bool {
			beforeRestart := a.Deadline-op.TxnPatience < opened // its coordinator may have restarted, too
			return beforeRestart || ofGone(a.Number)
		}
	}
	left := g.fsm.Abandoned(g.now(), maxResolved, abandoned)
	if len(left) == 0 {
		return
	}
	g.background.StartUnlessRunning(&g.resolving, func() {
		ctx, cancel := context.WithTimeout(g.ctx, consensus.WriteTimeout)
		defer cancel()
		tasks.InParallel(left, func(_ int, u raftfsm.Unresolved) { g.resolveOne(ctx, u) })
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
