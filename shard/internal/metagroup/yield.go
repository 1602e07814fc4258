package metagroup

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// The meta group has no preferred leader. This file hands it over when another node would be a better one.

// successors returns the voters, the best first. The groups of a standalone cluster choose in the same order, so they all move once.
func (m *Replica) successors() []string {
	return m.Fitness.Ranking().Sorted(slices.Sorted(slices.Values(m.Raft.Voters())))
}

// yield hands the leadership to a node of a better rank, or to any if the clock is wrong. It reports whether it has.
func (m *Replica) yield(ctx context.Context) (handedOver bool) {
	ranking := m.Fitness.Ranking()
	successors := m.successors()
	if m.Clock.Status().Skew == 0 {
		if !m.Raft.LedFor(timing.MinLeadership) && !ranking.Shuns(m.Self.ID) {
			return false
		}
		successors = ranking.Better(successors, nil)
		if m.Standalone { // followData would hand it back
			successors = slices.DeleteFunc(successors, func(node string) bool { return !holdsKeys(m.Map(), node) })
		}
	}
	successor, err := m.Peers.HandOver(ctx, m.Raft, successors, m.Raft.HandOver)
	if err != nil {
		return false
	}
	why := m.Fitness.NoteHandover(successor)
	if why != "" {
		m.Log.Info("leadership handed over", "group", m.Raft.Group(), "peer", successor, "reason", why)
	}
	return true
}

// followData hands the leadership to a node with warm replicas, if this one is the master of a standalone cluster and has none. It would have to
// forward every command.
func (m *Replica) followData(ctx context.Context) {
	cluster := m.Map()
	if !m.report.Standalone || holdsKeys(cluster, m.Self.ID) || !m.Raft.LedFor(timing.MinLeadership) {
		return
	}
	hosts := slices.DeleteFunc(m.successors(), func(id string) bool {
		node, _ := cluster.Node(id)
		return !holdsKeys(cluster, id) || node.State != placement.Member || m.report.Unfit[id]
	})
	_, err := m.Peers.HandOver(ctx, m.Raft, hosts, m.Raft.HandOver)
	if err != nil {
		m.Log.Debug("no node with replicas can become the master now", "err", err)
	}
}

// holdsKeys reports whether a node has a warm replica.
func holdsKeys(cluster *placement.Map, node string) bool {
	return slices.ContainsFunc(cluster.Replicas(node), func(id uint64) bool {
		g, _ := cluster.Group(id)
		return !g.IsCold(node)
	})
}
