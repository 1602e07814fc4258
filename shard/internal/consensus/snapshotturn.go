package consensus

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A commit needs only a majority, so a snapshot at one replica hardly delays it. Therefore a replica begins its snapshot only while the
// nodes of the other replicas write none, of whatever group.
//
// There is no coordinator. A node first claims the turn, and then asks the others whether they have a claim. If so, it withdraws its own,
// and tries again after a random pause. Of two nodes, at least one sees the claim of the other. Nothing but latency depends on this.

const (
	// turnFreeState is the size of a state whose snapshot needs no turn.
	turnFreeState = 1 << 20
	// turnPause is the mean time between two tries.
	turnPause = 500 * time.Millisecond
	// overdue is how many times the log may grow while its snapshot waits.
	overdue = 2
	// soleSnapshotMemory: with at most so many bytes for snapshots, a node writes only one at a time. Each has a copy of a long value.
	soleSnapshotMemory = 32 << 20
)

// snapshotTurn is a node's part in that.
type snapshotTurn struct {
	own    chan struct{} // is full while one of the node's replicas has the turn, or is the next to get it
	claims atomic.Int32
}

// LogStatus is what the replicas of a group tell each other before they shorten their logs.
type LogStatus struct {
	Committed    uint64 `codec:"committed"`    // the replica needs no entry before this one
	Snapshotting bool   `codec:"snapshotting"` // its node has claimed the turn
}

// LogStatus answers another replica of a group.
func (h *Host) LogStatus(group uint64) LogStatus {
	status := LogStatus{Snapshotting: h.turn.claims.Load() > 0}
	if r := h.replicas.of(group); r != nil {
		status.Committed = max(r.raft.CommitIndex(), r.Applied())
	}
	return status
}

// askOthers returns the status of each other replica. It is zero for one that does not answer.
func (c *compactor) askOthers() []LogStatus {
	others := c.others()
	all := make([]LogStatus, len(others))
	var calls sync.WaitGroup
	for i, other := range others {
		node := nodeOf(other.ID)
		if node != c.host.cfg.Node && c.host.cfg.LogStatus != nil {
			calls.Go(func() { all[i] = c.host.cfg.LogStatus(c.ctx, node, c.group) })
		}
	}
	calls.Wait()
	return all
}

// awaitTurn returns when this replica may write a snapshot, or stops. Call end afterwards.
func (c *compactor) awaitTurn() (end func(), stopping bool) {
	if c.stateSize() < turnFreeState {
		return func() {}, false
	}
	turn := &c.host.turn
	limit := overdue * max(c.applied.replayCost(), c.stateSize())
	mustBegin := func() bool { return c.ctx.Err() != nil || c.applied.replayCost() >= limit || c.snapshotIsUrgent() }
	first := c.awaitOwnNode(mustBegin)
	turn.claims.Add(1)
	for !mustBegin() && slices.ContainsFunc(c.askOthers(), func(s LogStatus) bool { return s.Snapshotting }) {
		turn.claims.Add(-1)
		tasks.Pause(c.ctx, turnPause/2+rand.N(turnPause))
		turn.claims.Add(1)
	}
	end = func() {
		turn.claims.Add(-1)
		if first {
			<-turn.own
		}
	}
	return end, c.ctx.Err() != nil
}

// awaitOwnNode waits for the snapshots of the node's other replicas. It returns false if this one must begin beside them. A short disk
// has room for only one, and so has a small memory.
func (c *compactor) awaitOwnNode(mustBegin func() bool) bool {
	var pause time.Duration
	for {
		select {
		case c.host.turn.own <- struct{}{}:
			return true
		case <-c.ctx.Done():
			return false
		case <-time.After(pause):
		}
		pause = turnPause
		if mustBegin() && c.host.hasRoomForSeveralSnapshots() {
			return false
		}
	}
}

func (h *Host) hasRoomForSeveralSnapshots() bool {
	memory := h.snapshots.preserved.limit
	return !h.disk.short.Load() && (memory == 0 || memory > soleSnapshotMemory)
}
