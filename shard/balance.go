package shard

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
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

// handoverConfig has the dependencies of [newHandover].
type handoverConfig struct {
	group   *group
	master  *masterTracker
	slow    func() bool // whether the disk is slow
	leaving func() bool // whether the node should not lead any more
	// lockWrites takes the sole right to hold back the group's writes. It fails during another handover.
	lockWrites func() (unlock func(), locked bool)
}

// handover gives the leadership of one group to another replica. Any goroutine may use it.
type handover struct {
	handoverConfig

	balancing atomic.Bool // a check for a better leader is running
}

// newHandover returns the handover of a replica.
func newHandover(c handoverConfig) *handover {
	return &handover{handoverConfig: c}
}

// leads reports whether the replica has a leadership to hand over.
func (h *handover) leads() bool { return h.group.replica.Leads() }

// successors returns the nodes that may take the leadership, the best first.
func (h *handover) successors() []string { return h.master.successors(h.group.placed()) }

// mayHandOver reports whether this replica should look for a better leader: it leads, has led for
// long enough, and is not the preferred leader or has a full or slow disk. With a wrong clock, it does not wait.
func (h *handover) mayHandOver() bool {
	due := h.group.replica.LedFor(timing.MinLeadership) || h.group.replica.Leads() && h.group.time.Status().Skew != 0
	if !due || h.leaving() {
		return false
	}
	placed := h.group.placed()
	if placed.Dividing() {
		return false // the next leader would begin the split again
	}
	return len(h.master.better(placed, h.group.self)) > 0 || h.unfitToLead()
}

func (h *handover) unfitToLead() bool {
	return h.group.full() != nil || h.slow() || h.group.time.Status().Skew != 0
}

// balance hands the leadership to a better replica, if one can take it. Better are the master or those that come
// before this one in the cluster map or, if this node is unfit to lead, all others.
func (h *handover) balance() {
	ctx, cancel := context.WithTimeout(h.group.ctx, consensus.WriteTimeout)
	defer cancel()
	_, err := h.handOverToBest(ctx, !h.unfitToLead())
	if err != nil {
		h.group.log.Debug("no better replica takes the leadership", "err", err) // the monitor warns of a bad disk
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
func (h *handover) handOverTo(ctx context.Context, node string) error {
	unlock, locked := h.lockWrites()
	if !locked {
		return errors.New("another handover is in progress")
	}
	defer unlock()
	ctx, cancel := context.WithTimeout(ctx, consensus.WriteTimeout)
	defer cancel()
	defer h.group.batcher.Release()
	slow, patience := h.slow(), consensus.WriteTimeout
	if slow {
		patience = slowPatience
	}
	finishing, done := context.WithTimeout(ctx, patience)
	defer done()
	if err := h.group.batcher.Hold(finishing); err != nil && !slow {
		return fmt.Errorf("waiting for unfinished writes: %w", err)
	}
	if err := h.group.replica.HandOver(ctx, node); err != nil {
		return err
	}
	h.group.log.Info("leadership handed over", "peer", node)
	return nil
}

// handOverToBest makes the best eligible replica the leader, and returns its
// node. If preferred is true, it must be better than this replica.
func (h *handover) handOverToBest(ctx context.Context, preferred bool) (string, error) {
	nodes := h.successors()
	if preferred {
		nodes = h.master.better(h.group.placed(), h.group.self)
	}
	return h.group.peers.handOver(ctx, h.group.replica, nodes, h.handOverTo)
}

// resign hands over the leadership of a replica that has left service, if it leads.
func (h *handover) resign() {
	if !h.group.replica.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), consensus.WriteTimeout)
	defer cancel()
	_, err := h.handOverToBest(ctx, false)
	if err != nil {
		h.group.log.Info("the leadership of a group cannot be handed over", "err", err)
	}
}

// unstick restarts the replica if Raft has refused all entries for a long time because of a
// leadership transfer. After a transfer to a hung follower, it could stay in that state for good
// (hashicorp/raft#696).
func (h *handover) unstick() {
	if !h.group.replica.Stuck(stuckLooks) {
		return
	}
	h.group.log.Info("Raft is stuck in a leadership transfer; the replica is restarted")
	h.group.reopen()
}

// transfer hands the leadership to node, or to the best replica if node is "".
func (h *handover) transfer(ctx context.Context, node string) (string, error) {
	if node == h.group.self {
		return node, nil
	}
	if node == "" {
		return h.handOverToBest(ctx, false)
	}
	if !h.group.peers.eligible(ctx, node, h.group.replica) {
		return "", fmt.Errorf("%s is down, leaving, or behind, or its clock is wrong", node)
	}
	return node, h.handOverTo(ctx, node)
}
