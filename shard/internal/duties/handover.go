package duties

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/fitness"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

const (
	// stuckChecks is how often in a row, once in a second, Raft may seem stuck. This takes longer than
	// two writes.
	stuckChecks = 10
	// slowTimeout is how long a leader with a slow disk or bad links waits for unfinished writes before it hands over.
	slowTimeout = 2 * time.Second
)

// Handover gives the leadership of one group to another replica. Any goroutine may use it.
type Handover struct {
	Group   *group.Group
	Master  *metagroup.Master
	Fitness *fitness.Watch
	Leaving func() bool // whether the node should not lead any more
	// LockWrites takes the sole right to hold back the group's writes. It fails during another handover.
	LockWrites func() (unlock func(), locked bool)

	balancing atomic.Bool // a check for a better leader is running
}

// Leads reports whether the replica has a leadership to hand over.
func (h *Handover) Leads() bool { return h.Group.Raft.Leads() }

// Successors returns the nodes that may take the leadership, the best first.
func (h *Handover) Successors() []string { return h.Master.Successors(h.Group.Placement()) }

// mayHandOver reports whether this replica should look for a better leader: it leads, has led for
// long enough, and there is a better one or its disk is full. With a wrong clock or the last rank, it does not wait.
func (h *Handover) mayHandOver() bool {
	if !h.Group.Raft.Leads() || h.Leaving() {
		return false
	}
	urgent := h.Group.TimeSource.Status().Skew != 0 || h.Fitness.Ranking().Shuns(h.Group.Self)
	if !urgent && !h.Group.Raft.LedFor(timing.MinLeadership) {
		return false
	}
	placed := h.Group.Placement()
	if placed.Dividing() {
		return false // the next leader would begin the split again
	}
	return len(h.Master.BetterLeaders(placed, h.Group.Self)) > 0 || h.unfitToLead()
}

func (h *Handover) unfitToLead() bool {
	return h.Group.Full() != nil || h.Group.TimeSource.Status().Skew != 0
}

// balance hands the leadership to a better replica, if one can take it. Better are those of a better rank, then
// the master or those that come before this one in the cluster map. If this node cannot lead, all others are.
func (h *Handover) balance() {
	ctx, cancel := context.WithTimeout(h.Group.Context, consensus.WriteTimeout)
	defer cancel()
	successor, err := h.ToBest(ctx, !h.unfitToLead())
	if err != nil {
		h.Group.Log.Debug("no better replica takes the leadership", "err", err) // the monitor warns of a bad disk
		return
	}
	h.Fitness.NoteHandover(successor)
}

// To makes the replica on another node the leader. Unfinished writes end first, and new ones
// wait. So no write has an unknown outcome, unless a slow disk or a bad link would keep the next leader waiting for long.
func (h *Handover) To(ctx context.Context, node string) error {
	unlock, locked := h.LockWrites()
	if !locked {
		return errors.New("another handover is in progress")
	}
	defer unlock()
	ctx, cancel := context.WithTimeout(ctx, consensus.WriteTimeout)
	defer cancel()
	defer h.Group.Batcher.Release()
	slow := h.Fitness.Impaired()
	timeout := consensus.WriteTimeout
	if slow {
		timeout = slowTimeout
	}
	finishing, done := context.WithTimeout(ctx, timeout)
	defer done()
	if err := h.Group.Batcher.Hold(finishing); err != nil && !slow {
		return fmt.Errorf("waiting for unfinished writes: %w", err)
	}
	if err := h.Group.Raft.HandOver(ctx, node); err != nil {
		return err
	}
	attributes := []any{"peer", node}
	if why := h.Fitness.Ranking().Why(node, h.Group.Self); why != "" {
		attributes = append(attributes, "reason", why)
	}
	h.Group.Log.Info("leadership handed over", attributes...)
	return nil
}

// ToBest makes the best eligible replica the leader, and returns its
// node. If preferred is true, it must be better than this replica.
func (h *Handover) ToBest(ctx context.Context, preferred bool) (string, error) {
	nodes := h.Successors()
	if preferred {
		nodes = h.Master.BetterLeaders(h.Group.Placement(), h.Group.Self)
	}
	return h.Group.Peers.HandOver(ctx, h.Group.Raft, nodes, h.To)
}

// Resign hands over the leadership of a replica that has left service, if it leads.
func (h *Handover) Resign() {
	if !h.Group.Raft.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), consensus.WriteTimeout)
	defer cancel()
	_, err := h.ToBest(ctx, false)
	if err != nil {
		h.Group.Log.Info("the leadership of a group cannot be handed over", "err", err)
	}
}

// restartIfStuck restarts the replica if Raft has refused all entries for a long time because of a
// leadership transfer. After a transfer to a hung follower, it could stay in that state for good
// (hashicorp/raft#696).
func (h *Handover) restartIfStuck() {
	if !h.Group.Raft.Stuck(stuckChecks) {
		return
	}
	h.Group.Log.Info("Raft is stuck in a leadership transfer; the replica is restarted")
	h.Group.Reopen()
}

// CheckTransfer returns an error if the leadership would not stay with node, or with the best other replica if node is "".
func (h *Handover) CheckTransfer(node string) *op.Error {
	nodes := slices.DeleteFunc(h.Successors(), func(other string) bool { return !h.Group.Peers.Reaches(other) })
	for _, other := range nodes {
		if node == "" && other != h.Group.Self {
			node = other
		}
	}
	if node == "" {
		return nil // Transfer says that there is none
	}
	ranking := h.Fitness.Ranking().Agreed()
	for _, better := range nodes {
		if why := ranking.Why(better, node); why != "" {
			return op.Invalid("to", "%s would hand group %d on to %s, since %s; see ringraft cluster priority", node, h.Group.ID, better, why)
		}
	}
	return nil
}

// Transfer hands the leadership to node, or to the best replica if node is "".
func (h *Handover) Transfer(ctx context.Context, node string) (string, error) {
	if node == h.Group.Self {
		return node, nil
	}
	if node == "" {
		return h.ToBest(ctx, false)
	}
	if !h.Group.Peers.MayLead(ctx, node, h.Group.Raft) {
		return "", fmt.Errorf("%s is down, leaving, cut off or behind, or its clock is wrong", node)
	}
	return node, h.To(ctx, node)
}

// CheckLeader checks whether another replica should lead, and whether Raft is stuck.
func (h *Handover) CheckLeader() {
	if h.mayHandOver() {
		h.Group.Background.StartUnlessRunning(&h.balancing, h.balance)
	}
	h.restartIfStuck()
}
