package shard

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
)

// If the only node with a child's records dies, a full node must load the child's seed, which is as large as both halves. So its replica
// of the parent lends its memory:
//
//  1. That replica becomes dormant. It still votes, and other nodes serve its keys.
//  2. The child loads its seed, leads, removes the parent's records, and takes a snapshot.
//  3. The parent's replica loads its own snapshot again.
//
// Each step is on the disk before the next, so a restart continues them. See docs/decisions/0048-splits.md.

// lendTurn is how long each reachable node may take to load a child before the next one tries too.
const lendTurn = 5 * time.Minute

// lenderFor returns the replica that should lend its memory to a child that has had no leader for some time, or nil.
func (sr *splitRoom) lenderFor(child *splitReplica, leaderless time.Duration, missing int64) *splitReplica {
	placed := child.group.placed()
	wait := hostPatience
	for _, node := range placed.Warm() {
		if node == sr.self {
			break
		}
		if child.group.peers.Reachable(node) {
			wait += lendTurn
		}
	}
	parent := sr.awake(placed.Parent)
	if leaderless <= wait || parent == nil || parent.group.fsm.Stats().Bytes < missing {
		return nil
	}
	return parent
}

// awake returns the replica of a group here, unless it is dormant or not open.
func (sr *splitRoom) awake(id uint64) *splitReplica {
	for _, r := range sr.groups() {
		if r.group.id == id && r.group.replica.Dormant() == nil {
			return r
		}
	}
	return nil
}

// lendMemory restarts the replica as a dormant one, if another node leads the group.
func (r *splitReplica) lendMemory(ctx context.Context) {
	leader := r.group.replica.Leader()
	if leader == r.group.self {
		leader, _ = r.handover.handOverToBest(ctx, false) // the next step tries again
	}
	if leader == "" {
		return
	}
	if err := r.group.replica.StayDormantAtNextStart(); err != nil {
		r.group.log.Warn("a replica cannot make room for a new group; check the disk", "err", err)
		return
	}
	r.group.log.Info("this replica is dormant until a new group has loaded its records")
	logStep(r.group.log, "lend", r.group.self)
	r.group.reopen()
}

// hasLent reports whether a replica is dormant because of lendMemory. The seeds of children have an id.
func hasLent(d *consensus.Dormancy) bool { return d != nil && d.Copy == 0 }

// reclaim wakes a replica that has lent its memory. The node's other replicas must hold only their own records.
func (sr *splitRoom) reclaim(parent *splitReplica) {
	needsMemory := func(child placement.Group) bool {
		if child.Parent != parent.group.id || !slices.Contains(child.Warm(), sr.self) {
			return false
		}
		r := sr.awake(child.ID)
		return r == nil || r.holdsOthersRecords()
	}
	if slices.ContainsFunc(sr.current().Groups, needsMemory) {
		return
	}
	logStep(parent.group.log, "reclaim", sr.self)
	parent.loadSeed()
}
