package shard

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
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
	manager   *replicaSet
	splitRoom *splitRoom
	urgent    atomic.Bool // see balanceSoon
}

// newMaintenance returns the maintenance of a manager's replicas, and of the meta group.
func newMaintenance(rs *replicaSet) *maintenance {
	return &maintenance{manager: rs, splitRoom: newSplitRoom(roomConfig{self: rs.self, groups: rs.table.splitParts, current: rs.current})}
}

// balanceSoon lets the leaders here look for better ones at the next beat.
func (mt *maintenance) balanceSoon() { mt.urgent.Store(true) }

// run does the periodic work of all groups in one goroutine. With a ticker per group, many idle
// groups would cost a node more than everything else. Work that waits for other nodes runs beside
// it.
func (mt *maintenance) run() {
	for beat := 1; tasks.Pause(mt.manager.ctx, consensus.UntilNext(timing.Tick)); beat++ {
		mt.manager.time.Check()
		mt.manager.majorities.Check()
		urgent := mt.urgent.Swap(false)
		balance := urgent || beat%balanceBeats == 0
		if balance {
			if m := mt.manager.meta(); m != nil {
				m.replica.CheckCommits()
				m.manage()
			}
		}
		for _, r := range mt.manager.table.all() {
			r.duties.maintain()
			r.reads.maintain()
			r.restore.follow()
			mt.splitRoom.maintain(r.split)
			r.role.followRole()
			if balance {
				r.group.replica.CheckCommits()
				r.handover.checkLeader()
				r.members.check()
				r.duties.warnOfEvictions()
			}
			if beat%auditBeats == 0 {
				r.auditor.audit()
			}
		}
	}
}

// leaderDuties is the periodic work of one replica. Each kind of proposal is in flight at most once.
type leaderDuties struct {
	group      *group
	resolver   *resolver
	clockWatch clockWatch
	warned     evictionWarning // only the node's maintenance uses it

	sweeping    atomic.Bool // an op.Sweep has no outcome yet
	requeuing   atomic.Bool // an op.Requeue has no outcome yet
	configuring atomic.Bool // an op.Configure has no outcome yet
}

// newLeaderDuties returns the duties of a replica.
func newLeaderDuties(g *group, r *resolver) *leaderDuties {
	return &leaderDuties{group: g, resolver: r, clockWatch: clockWatch{group: g}}
}

// maintain runs at every tick. It does nothing at a follower.
func (d *leaderDuties) maintain() {
	if !d.group.replica.Leads() || d.group.fsm.Lineage().Follows != 0 || !d.group.time.Settled() {
		d.clockWatch.aheadSince = time.Time{}
		return
	}
	d.endSplit()
	d.sweep()
	d.configure()
	d.resolver.resolve()
	d.requeue()
	d.clockWatch.adjustClock()
}

// checkLeader checks whether another replica should lead, and whether Raft is stuck.
func (h *handover) checkLeader() {
	if h.mayHandOver() {
		h.group.background.StartUnlessRunning(&h.balancing, h.balance)
	}
	h.unstick()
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
func (d *leaderDuties) sweep() {
	if !d.group.replica.Leads() || !d.group.fsm.SweepDue(d.group.now()) || !d.sweeping.CompareAndSwap(false, true) {
		return
	}
	sweep := op.Sweep{Limit: sweepLimit}
	d.group.propose(sweep, commandOf(sweep), replyFunc(func(res op.Result) {
		d.sweeping.Store(false)
		if res.Err == nil && res.Number == sweepLimit {
			d.sweep()
		}
	}))
}

// maxRequeued is how many deliveries a group's leader puts back at a time.
const maxRequeued = 512

// requeue puts back the elements that nodes have popped for clients, and did not deliver in time. Most often such a node has died. Only
// the leader does this.
func (d *leaderDuties) requeue() {
	back := d.group.fsm.Undelivered(d.group.now(), maxRequeued, d.gone)
	if len(back) == 0 || !d.requeuing.CompareAndSwap(false, true) {
		return
	}
	for i, o := range back {
		last := i == len(back)-1
		d.group.propose(o, commandOf(o), replyFunc(func(res op.Result) {
			if res.Unmet {
				d.group.log.Warn("an element is lost that was on its way to a client: its key has another type now", "slot", d.group.hash.SlotAt(o, 0))
			}
			if last {
				d.requeuing.Store(false)
			}
		}))
	}
}

// gone reports whether this node does not reach the one that has popped elements.
func (d *leaderDuties) gone(source op.DeliverySource) bool {
	return !slices.ContainsFunc(d.group.current().Nodes, func(n placement.Node) bool {
		return source.Of(n.ID) && (n.ID == d.group.self || d.group.peers.Reachable(n.ID))
	})
}

// maxResolved is how many transactions a group's leader resolves at a time.
const maxResolved = 64

// resolver finishes the transactions that their coordinators have abandoned. Any goroutine may use it.
type resolver struct {
	group     *group
	do        doFunc
	resolving atomic.Bool // some are being finished
}

// newResolver returns the resolver of a replica.
func newResolver(g *group, do doFunc) *resolver { return &resolver{group: g, do: do} }

// resolve finishes transactions that their coordinators have left open past the deadline. If a coordinator cannot be reached, it does not
// wait for that, and also ends its reservations. That is safe if the coordinator runs after all: the first decision stands. Only the leader
// does this.
func (r *resolver) resolve() {
	gone := r.unreachable()
	ofGone := func(number uint64) bool { return slices.Contains(gone, uint32(number>>32)) }
	if len(gone) > 0 {
		r.group.reservations.ReleaseFunc(ofGone)
	}
	var abandoned func(op.Attempt) bool
	if age := time.Since(r.group.opened).Milliseconds(); len(gone) > 0 || age < op.TxnPatience {
		opened := r.group.clock() - age
		abandoned = func(a op.Attempt) bool {
			beforeRestart := a.Deadline-op.TxnPatience < opened // its coordinator may have restarted, too
			return beforeRestart || ofGone(a.Number)
		}
	}
	left := r.group.fsm.Abandoned(r.group.now(), maxResolved, abandoned)
	if len(left) == 0 {
		return
	}
	r.group.background.StartUnlessRunning(&r.resolving, func() {
		ctx, cancel := context.WithTimeout(r.group.ctx, consensus.WriteTimeout)
		defer cancel()
		tasks.InParallel(left, func(_ int, u raftfsm.Unresolved) { r.resolveOne(ctx, u) })
	})
}

// resolveOne finishes one transaction. For a part, it asks the home group for the decision, which
// is to abort if there was none. For a decision to commit, it tells the participants.
func (r *resolver) resolveOne(ctx context.Context, u raftfsm.Unresolved) {
	if u.Moved {
		if compat.At(r.group.current().FeatureLevel).EndedTxns {
			r.group.proposeAlone(ctx, op.EndTxns{Txns: []op.EndedTxn{{ID: u.Attempt.ID, Home: u.Attempt.Home, Outcome: op.Committed}}})
		}
		return
	}
	slots, commit := u.Participants, true
	if u.Part {
		res := r.do(ctx, op.Decide{Attempt: u.Attempt}, nil)
		if res.Err != nil {
			r.group.log.Debug("a transaction's outcome is not known yet", "home", u.Attempt.Home, "err", res.Err)
			return
		}
		slots, commit = []uint16{u.Slot}, res.Number == int64(op.Committed)
	}
	for _, slot := range slots {
		if res := r.do(ctx, op.Finish{Attempt: u.Attempt, OnSlot: slot, Commit: commit}, nil); res.Err != nil {
			r.group.log.Debug("a transaction's part is not finished yet", "slot", slot, "err", res.Err)
			return
		}
	}
	if !u.Part {
		r.do(ctx, op.Forget{Attempt: u.Attempt}, nil)
	}
}

// unreachable returns the hashes of the nodes that do not answer this one.
func (r *resolver) unreachable() (hashes []uint32) {
	for _, n := range r.group.current().Nodes {
		if n.ID != r.group.self && !r.group.peers.Reachable(n.ID) {
			hashes = append(hashes, txn.HashNode(n.ID))
		}
	}
	return hashes
}
