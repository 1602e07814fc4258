package shard

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// This file makes each replica as cold or warm as the cluster map says. While a replica is cold, it is on standby: its node serves the
// group as one without a replica does. See docs/decisions/0111-cold-replicas.md.

// roleChange makes one replica cold or warm.
type roleChange struct {
	group    *group
	handover *handover
	promote  func() // lets the replica serve after it has woken, in the background

	running atomic.Bool // a step is running; it owns asked
	asked   time.Time   // when the warm replicas were last asked whether they serve
}

// sleepPause is the time between two looks at whether a replica may become cold.
const sleepPause = 500 * time.Millisecond

// shouldBeCold is true at a witness, also before the map knows that it is one.
func (c *groupConfig) shouldBeCold() bool { return c.witness || c.placed().IsCold(c.self) }

// isCold reports whether the replica on a node should be cold.
func (c *groupConfig) isCold(node string) bool {
	if node == c.self {
		return c.shouldBeCold()
	}
	return c.placed().IsCold(node)
}

// servingLeader returns the node that leads, or "". A cold one takes no requests, and is about to hand over. One that is only meant to
// become cold serves until then, and has shown that by the first command of its term.
func (g *group) servingLeader() string {
	leader := g.replica.Leader()
	if leader != "" && g.isCold(leader) && !g.replica.HasCommandOfTerm() {
		return ""
	}
	return leader
}

// followRole is called at every beat.
func (c *roleChange) followRole() {
	cold := c.group.replica.Cold()
	switch {
	case cold == c.group.shouldBeCold() || !c.group.isMemberIn(c.group.current()):
	case cold:
		c.group.background.StartUnlessRunning(&c.running, c.wakeFromDisk)
	default:
		c.group.background.StartUnlessRunning(&c.running, c.sleep)
	}
}

func (c *roleChange) wakeFromDisk() {
	if !c.group.replica.Cold() {
		return
	}
	begun := time.Now()
	c.group.log.Info("the cold replica loads its records")
	logStep(c.group.log, "warm", c.group.self)
	err := c.group.replica.WakeFromDisk()
	switch {
	case c.group.ctx.Err() != nil:
	case err == nil:
		c.promote()
		c.group.log.Info("the replica is warm", "duration", time.Since(begun))
		return
	case errors.Is(err, consensus.ErrSeeded): // it continues as a dormant replica of a split
		c.group.reopen()
	default:
		c.group.log.Warn("the cold replica cannot load its records, and is restarted", "err", err)
		c.group.reopen()
	}
	<-c.group.ctx.Done() // no second try
}

// sleep opens the replica again, cold. The group does not need its vote for that moment, and has enough other copies in memory.
func (c *roleChange) sleep() {
	placed := c.group.placed()
	if placed.Change != nil || time.Since(c.asked) < sleepPause {
		return
	}
	c.asked = time.Now()
	ctx, cancel := context.WithTimeout(c.group.ctx, consensus.WriteTimeout)
	defer cancel()
	if c.group.replica.Leads() {
		if _, err := c.handover.handOverToBest(ctx, false); err != nil {
			c.group.log.Debug("the replica stays warm, because no other one takes the leadership", "err", err)
		}
		return
	}
	isAway := func(node string) bool { return node != c.group.self && !c.group.peers.Reachable(node) }
	isAsleep := func(node string) bool { return !c.isAwake(ctx, node) }
	leader := c.group.replica.Leader()
	if leader == "" || leader == c.group.self || slices.ContainsFunc(meta.NodesOf(placed), isAway) || slices.ContainsFunc(placed.Warm(), isAsleep) {
		return
	}
	c.group.log.Info("the replica becomes cold")
	logStep(c.group.log, "cold", c.group.self)
	c.group.reopen()
	<-c.group.ctx.Done()
}

// isAwake reports whether the replica on another node has the records in memory.
func (c *roleChange) isAwake(ctx context.Context, node string) bool {
	answer, err := c.group.peers.askSnapshot(ctx, node, consensus.SnapshotCall{Group: c.group.id})
	return err == nil && answer.Awake
}

// yieldWhileCold hands over each leadership that a cold replica wins. Even a replica on a slow or full disk leads better.
func (c *roleChange) yieldWhileCold() {
	for c.group.replica.Cold() {
		changed := c.group.replica.LeaderContext()
		err := c.yield()
		if err != nil && c.group.ctx.Err() == nil && c.group.replica.LeadsDormant() {
			// It could not try that node again for 20 s, and Raft has no other way to resign.
			c.group.log.Info("a cold replica could not hand over, and is restarted", "err", err)
			c.group.reopen()
			return
		}
		select {
		case <-changed.Done():
		case <-c.group.ctx.Done():
			return
		}
	}
}

// yield looks at the map again from time to time, since a warm replica may need a snapshot first, or a new one may take its place.
func (c *roleChange) yield() error {
	for c.group.replica.LeadsDormant() && c.group.ctx.Err() == nil {
		waiting, cancel := context.WithTimeout(c.group.ctx, time.Second)
		nodes := slices.Concat(c.handover.successors(), c.group.replica.Voters())
		successor := c.group.replica.AwaitSuccessor(waiting, nodes, c.isAwake)
		cancel()
		if successor != "" {
			ctx, cancel := context.WithTimeout(c.group.ctx, consensus.WriteTimeout)
			defer cancel()
			logStep(c.group.log, "yield", successor)
			return c.group.replica.HandOver(ctx, successor)
		}
	}
	return nil
}

// awaitReached waits until the replica has applied an index, or would have if it were warm.
func (r *replicaReader) awaitReached(ctx context.Context, index uint64) error {
	for try := 0; r.group.replica.Cold(); try++ {
		if r.group.replica.Reached() >= index {
			return nil
		}
		if err := timing.Retries.Pause(ctx, try); err != nil {
			return err
		}
	}
	return r.group.fsm.Wait(ctx, index)
}

func (c *peerClient) askSnapshot(ctx context.Context, node string, call consensus.SnapshotCall) (answer consensus.SnapshotAnswer, err error) {
	if !c.Reachable(node) {
		return answer, errors.New(node + " does not answer")
	}
	err = c.ask(ctx, node, callSnapshot, &call, &answer)
	return answer, err
}
