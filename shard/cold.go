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

// roleChange is what a node remembers of a replica whose role differs from the map's.
type roleChange struct {
	running atomic.Bool // a step is running; it owns asked
	asked   time.Time   // whether the warm replicas serve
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
func (g *group) followRole() {
	cold := g.replica.Cold()
	switch {
	case cold == g.shouldBeCold() || !g.isMemberIn(g.current()):
	case cold:
		g.background.StartUnlessRunning(&g.role.running, g.wakeFromDisk)
	default:
		g.background.StartUnlessRunning(&g.role.running, g.sleep)
	}
}

func (g *group) wakeFromDisk() {
	if !g.replica.Cold() {
		return
	}
	begun := time.Now()
	g.log.Info("the cold replica loads its records")
	logStep(g.log, "warm", g.self)
	err := g.replica.WakeFromDisk()
	switch {
	case g.ctx.Err() != nil:
	case err == nil:
		g.promote()
		g.log.Info("the replica is warm", "duration", time.Since(begun))
		return
	case errors.Is(err, consensus.ErrSeeded): // it continues as a dormant replica of a split
		g.reopen(g)
	default:
		g.log.Warn("the cold replica cannot load its records, and is restarted", "err", err)
		g.reopen(g)
	}
	<-g.ctx.Done() // no second try
}

// sleep opens the replica again, cold. The group does not need its vote for that moment, and has enough other copies in memory.
func (g *group) sleep() {
	placed := g.placed()
	if placed.Change != nil || time.Since(g.role.asked) < sleepPause {
		return
	}
	g.role.asked = time.Now()
	ctx, cancel := context.WithTimeout(g.ctx, consensus.WriteTimeout)
	defer cancel()
	if g.replica.Leads() {
		if _, err := g.handOverToBest(ctx, false); err != nil {
			g.log.Debug("the replica stays warm, because no other one takes the leadership", "err", err)
		}
		return
	}
	isAway := func(node string) bool { return node != g.self && !g.peers.Reachable(node) }
	isAsleep := func(node string) bool { return !g.isAwake(ctx, node) }
	leader := g.replica.Leader()
	if leader == "" || leader == g.self || slices.ContainsFunc(meta.NodesOf(placed), isAway) || slices.ContainsFunc(placed.Warm(), isAsleep) {
		return
	}
	g.log.Info("the replica becomes cold")
	logStep(g.log, "cold", g.self)
	g.reopen(g)
	<-g.ctx.Done()
}

// isAwake reports whether the replica on another node has the records in memory.
func (g *group) isAwake(ctx context.Context, node string) bool {
	answer, err := g.peers.askSnapshot(ctx, node, consensus.SnapshotCall{Group: g.id})
	return err == nil && answer.Awake
}

// yieldWhileCold hands over each leadership that a cold replica wins. Even a replica on a slow or full disk leads better.
func (g *group) yieldWhileCold() {
	for g.replica.Cold() {
		changed := g.replica.LeaderContext()
		err := g.yield()
		if err != nil && g.ctx.Err() == nil && g.replica.LeadsDormant() {
			// It could not try that node again for 20 s, and Raft has no other way to resign.
			g.log.Info("a cold replica could not hand over, and is restarted", "err", err)
			g.reopen(g)
			return
		}
		select {
		case <-changed.Done():
		case <-g.ctx.Done():
			return
		}
	}
}

// yield looks at the map again from time to time, since a warm replica may need a snapshot first, or a new one may take its place.
func (g *group) yield() error {
	for g.replica.LeadsDormant() && g.ctx.Err() == nil {
		waiting, cancel := context.WithTimeout(g.ctx, time.Second)
		nodes := slices.Concat(g.master.successors(g.placed()), g.replica.Voters())
		successor := g.replica.AwaitSuccessor(waiting, nodes, g.isAwake)
		cancel()
		if successor != "" {
			ctx, cancel := context.WithTimeout(g.ctx, consensus.WriteTimeout)
			defer cancel()
			logStep(g.log, "yield", successor)
			return g.replica.HandOver(ctx, successor)
		}
	}
	return nil
}

// awaitReached waits until the replica has applied an index, or would have if it were warm.
func (g *group) awaitReached(ctx context.Context, index uint64) error {
	for try := 0; g.replica.Cold(); try++ {
		if g.replica.Reached() >= index {
			return nil
		}
		if err := timing.Retries.Pause(ctx, try); err != nil {
			return err
		}
	}
	return g.fsm.Wait(ctx, index)
}

func (c *peerClient) askSnapshot(ctx context.Context, node string, call consensus.SnapshotCall) (answer consensus.SnapshotAnswer, err error) {
	if !c.Reachable(node) {
		return answer, errors.New(node + " does not answer")
	}
	err = c.ask(ctx, node, callSnapshot, &call, &answer)
	return answer, err
}
