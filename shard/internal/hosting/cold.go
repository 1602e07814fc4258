package hosting

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/duties"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// This file makes each replica as cold or warm as the cluster map says. While a replica is cold, it is on standby: its node serves the
// group as one without a replica does. See docs/decisions/0111-cold-replicas.md.

// roleChange makes one replica cold or warm.
type roleChange struct {
	group    *group.Group
	handover *duties.Handover
	promote  func() // lets the replica serve after it has woken, in the background

	running atomic.Bool // a step is running; it owns asked
	asked   time.Time   // when the warm replicas were last asked whether they serve
}

// coldPause is the time between two looks at whether a replica may become cold.
const coldPause = 500 * time.Millisecond

// follow is called at every tick.
func (c *roleChange) follow() {
	cold := c.group.Raft.Cold()
	switch {
	case cold == c.group.ShouldBeCold() || !c.group.IsMemberIn(c.group.Map()):
	case cold:
		c.group.Background.StartUnlessRunning(&c.running, c.wakeFromDisk)
	default:
		c.group.Background.StartUnlessRunning(&c.running, c.becomeCold)
	}
}

func (c *roleChange) wakeFromDisk() {
	if !c.group.Raft.Cold() {
		return
	}
	begun := time.Now()
	c.group.Log.Info("the cold replica loads its records")
	group.LogStep(c.group.Log, "warm", c.group.Self)
	err := c.group.Raft.WakeFromDisk()
	switch {
	case c.group.Context.Err() != nil:
	case err == nil:
		c.promote()
		c.group.Log.Info("the replica is warm", "duration", time.Since(begun))
		return
	case errors.Is(err, consensus.ErrSeeded): // it continues as a dormant replica of a split
		c.group.Reopen()
	default:
		c.group.Log.Warn("the cold replica cannot load its records, and is restarted", "err", err)
		c.group.Reopen()
	}
	<-c.group.Context.Done() // no second try
}

// becomeCold opens the replica again, cold. The group does not need its vote for that moment, and has enough other copies in memory.
func (c *roleChange) becomeCold() {
	placed := c.group.Placement()
	if placed.Change != nil || time.Since(c.asked) < coldPause {
		return
	}
	c.asked = time.Now()
	ctx, cancel := context.WithTimeout(c.group.Context, consensus.WriteTimeout)
	defer cancel()
	if c.group.Raft.Leads() {
		if _, err := c.handover.ToBest(ctx, false); err != nil {
			c.group.Log.Debug("the replica stays warm, because no other one takes the leadership", "err", err)
		}
		return
	}
	isAway := func(node string) bool { return !c.group.Peers.Reaches(node) }
	isAsleep := func(node string) bool { return !c.isAwake(ctx, node) }
	leader := c.group.Raft.Leader()
	if leader == "" || leader == c.group.Self || slices.ContainsFunc(meta.NodesOf(placed), isAway) || slices.ContainsFunc(placed.Warm(), isAsleep) {
		return
	}
	c.group.Log.Info("the replica becomes cold")
	group.LogStep(c.group.Log, "cold", c.group.Self)
	c.group.Reopen()
	<-c.group.Context.Done()
}

// isAwake reports whether the replica on another node has the records in memory.
func (c *roleChange) isAwake(ctx context.Context, node string) bool {
	answer, err := c.group.Peers.AskSnapshot(ctx, node, consensus.SnapshotCall{Group: c.group.ID})
	return err == nil && answer.Awake
}

// yieldWhileCold hands over each leadership that a cold replica wins. Even a replica on a slow or full disk leads better.
func (c *roleChange) yieldWhileCold() {
	for c.group.Raft.Cold() {
		changed := c.group.Raft.LeaderContext()
		err := c.yield()
		if err != nil && c.group.Context.Err() == nil && c.group.Raft.LeadsDormant() {
			// It could not try that node again for 20 s, and Raft has no other way to resign.
			c.group.Log.Info("a cold replica could not hand over, and is restarted", "err", err)
			c.group.Reopen()
			return
		}
		select {
		case <-changed.Done():
		case <-c.group.Context.Done():
			return
		}
	}
}

// yield looks at the map again from time to time, since a warm replica may need a snapshot first, or a new one may take its place.
func (c *roleChange) yield() error {
	for c.group.Raft.LeadsDormant() && c.group.Context.Err() == nil {
		waiting, cancel := context.WithTimeout(c.group.Context, time.Second)
		nodes := slices.Concat(c.handover.Successors(), c.group.Raft.Voters())
		successor := c.group.Raft.AwaitSuccessor(waiting, nodes, c.isAwake)
		cancel()
		if successor != "" {
			ctx, cancel := context.WithTimeout(c.group.Context, consensus.WriteTimeout)
			defer cancel()
			group.LogStep(c.group.Log, "yield", successor)
			return c.group.Raft.HandOver(ctx, successor)
		}
	}
	return nil
}
