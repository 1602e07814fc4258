package shard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

const (
	// stuckLooks is how often in a row, once in a second, Raft may seem stuck. This takes longer than
	// two writes.
	stuckLooks = 10
	// slowPatience is how long a leader on a slow disk waits for unfinished writes before it hands over.
	slowPatience = 2 * time.Second
)

// mayHandOver reports whether this replica should look for a better leader: it leads, has led for
// long enough, and is not the preferred leader or has a full or slow disk. With a wrong clock, it does not wait.
func (g *group) mayHandOver() bool {
	due := g.replica.LedFor(timing.MinLeadership) || g.replica.Leads() && g.time.Status().Skew != 0
	if !due || g.leaving() {
		return false
	}
	placed := g.placed()
	if placed.Dividing() {
		return false // the next leader would begin the split again
	}
	return len(g.master.better(placed, g.self)) > 0 || g.unfitToLead()
}

func (g *group) unfitToLead() bool { return g.full() != nil || g.slow() || g.time.Status().Skew != 0 }

// balance hands the leadership to a better replica, if one can take it. Better are the master or those that come
// before this one in the cluster map or, if this node is unfit to lead, all others.
func (g *group) balance() {
	ctx, cancel := context.WithTimeout(g.ctx, consensus.WriteTimeout)
	defer cancel()
	_, err := g.handOverToBest(ctx, !g.unfitToLead())
	if err != nil {
		g.log.Debug("no better replica takes the leadership", "err", err) // the monitor warns of a bad disk
	}
}

// errNoSuccessor means that no other replica can take over the leadership.
var errNoSuccessor = errors.New("no other replica is running and up to date")

// handOver makes one of these nodes lead instead of r, which leads now: the first that is eligible
// and gets the leadership from over. It returns that node.
func (c *peerClient) handOver(ctx context.Context, r *consensus.Replica, nodes []string, over func(ctx context.Context, node string) error) (string, error) {
	err := errNoSuccessor
	for _, node := range nodes {
		if !c.eligible(ctx, node, r) {
			continue
		}
		if err = over(ctx, node); err == nil {
			return node, nil
		}
	}
	return "", err
}

// handOverTo makes the replica on another node the leader. Unfinished writes end first, and new ones
// wait. So no write has an unknown outcome, unless a slow disk would keep the next leader waiting for long.
func (g *group) handOverTo(ctx context.Context, node string) error {
	g.resume(g.paused.Load()) // the backup tries again
	if !g.moving.TryLock() {
		return errors.New("another handover is in progress")
	}
	defer g.moving.Unlock()
	ctx, cancel := context.WithTimeout(ctx, consensus.WriteTimeout)
	defer cancel()
	defer g.batcher.Release()
	slow, patience := g.slow(), consensus.WriteTimeout
	if slow {
		patience = slowPatience
	}
	finishing, done := context.WithTimeout(ctx, patience)
	defer done()
	if err := g.batcher.Hold(finishing); err != nil && !slow {
		return fmt.Errorf("waiting for unfinished writes: %w", err)
	}
	if err := g.replica.HandOver(ctx, node); err != nil {
		return err
	}
	g.log.Info("leadership handed over", "peer", node)
	return nil
}

// handOverToBest makes the best eligible replica the leader, and returns its
// node. If preferred is true, it must be better than this replica.
func (g *group) handOverToBest(ctx context.Context, preferred bool) (string, error) {
	nodes := g.master.successors(g.placed())
	if preferred {
		nodes = g.master.better(g.placed(), g.self)
	}
	return g.peers.handOver(ctx, g.replica, nodes, g.handOverTo)
}

// resign hands over the leadership of a replica that has left service, if it leads.
func (g *group) resign() {
	if !g.replica.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), consensus.WriteTimeout)
	defer cancel()
	_, err := g.handOverToBest(ctx, false)
	if err != nil {
		g.log.Info("the leadership of a group cannot be handed over", "err", err)
	}
}

// unstick restarts the replica if Raft has refused all entries for a long time because of a
// leadership transfer. After a transfer to a hung follower, it could stay in that state for good
// (hashicorp/raft#696).
func (g *group) unstick() {
	if !g.replica.Stuck(stuckLooks) {
		return
	}
	g.log.Info("Raft is stuck in a leadership transfer; the replica is restarted")
	g.reopen(g)
}

// transfer hands the leadership to node, or to the best replica if node is "".
func (g *group) transfer(ctx context.Context, node string) (string, error) {
	if node == g.self {
		return node, nil
	}
	if node == "" {
		return g.handOverToBest(ctx, false)
	}
	if !g.peers.eligible(ctx, node, g.replica) {
		return "", fmt.Errorf("%s is down, leaving, or behind, or its clock is wrong", node)
	}
	return node, g.handOverTo(ctx, node)
}
