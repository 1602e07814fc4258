package split

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/group"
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
func (mem *Memory) lenderFor(child *Replica, leaderless time.Duration, missing int64) *Replica {
	placed := child.group.Placement()
	wait := leaderTimeout
	for _, node := range placed.Warm() {
		if node == mem.Self {
			break
		}
		if child.group.Peers.Reachable(node) {
			wait += lendTurn
		}
	}
	parent := mem.awake(placed.Parent)
	if leaderless <= wait || parent == nil || parent.group.FSM.Stats().Bytes < missing {
		return nil
	}
	return parent
}

// awake returns the replica of a group here, unless it is dormant or not open.
func (mem *Memory) awake(id uint64) *Replica {
	for _, r := range mem.Replicas() {
		if r.group.ID == id && r.group.Raft.Dormant() == nil {
			return r
		}
	}
	return nil
}

// lendMemory restarts the replica as a dormant one, if another node leads the group.
func (r *Replica) lendMemory(ctx context.Context) {
	leader := r.group.Raft.Leader()
	if leader == r.group.Self {
		leader, _ = r.handover.ToBest(ctx, false) // the next step tries again
	}
	if leader == "" {
		return
	}
	if err := r.group.Raft.StayDormantAtNextStart(); err != nil {
		r.group.Log.Warn("a replica cannot make room for a new group; check the disk", "err", err)
		return
	}
	r.group.Log.Info("this replica is dormant until a new group has loaded its records")
	group.LogStep(r.group.Log, "lend", r.group.Self)
	r.group.Reopen()
}

// hasLent reports whether a replica is dormant because of lendMemory. The seeds of children have an id.
func hasLent(d *consensus.Dormancy) bool { return d != nil && d.Copy == 0 }

// reclaim wakes a replica that has lent its memory. The node's other replicas must hold only their own records.
func (mem *Memory) reclaim(parent *Replica) {
	needsMemory := func(child placement.Group) bool {
		if child.Parent != parent.group.ID || !slices.Contains(child.Warm(), mem.Self) {
			return false
		}
		r := mem.awake(child.ID)
		return r == nil || r.holdsOthersRecords()
	}
	if slices.ContainsFunc(mem.Map().Groups, needsMemory) {
		return
	}
	group.LogStep(parent.group.Log, "reclaim", mem.Self)
	parent.loadSeed()
}
