package metagroup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// SENTINEL FAILOVER is a transfer of the meta group. The other groups follow it. See docs/decisions/0091-sentinel.md.

// FailOver asks the master to resign. It has the errors of [Master.Resign].
func (m *Master) FailOver(ctx context.Context) *op.Error {
	master := m.Leader()
	if master == "" {
		return op.Unavailable("this node reaches no master")
	}
	g := m.meta()
	if master == g.Self.ID {
		return m.Resign(ctx).Err()
	}
	return g.Peers.Change(ctx, master, peercall.Transfer, clusterop.Transfer{Group: meta.Group}).Err()
}

// Resign makes another node the master. It fails with op.KindInvalid if none can take over, and with op.KindConflict during a failover.
// That lasts until the groups have had time to follow, so a repeated request does not hand the role back.
func (m *Master) Resign(ctx context.Context) meta.Result {
	inProgress := meta.Result{Kind: op.KindConflict, Text: "a failover is in progress"}
	alone := m.resigning.TryLock()
	if !alone {
		return inProgress
	}
	defer m.resigning.Unlock()
	g := m.meta()
	if g == nil || !g.Raft.Leads() || m.isNew() {
		return inProgress
	}
	successor, err := g.Peers.HandOver(ctx, g.Raft, m.eligible(g.Map()), g.Raft.HandOver)
	switch {
	case errors.Is(err, peercall.ErrNoSuccessor):
		return meta.Result{Kind: op.KindInvalid, Text: err.Error()}
	case err != nil:
		return meta.Failed(op.UnknownOutcome("the master's role may not have been handed over: %v", err))
	}
	return meta.Result{Leader: successor}
}

// isNew reports whether another node was the master a moment ago.
func (m *Master) isNew() bool {
	followed := m.followed.Load()
	return followed != nil && time.Since(*followed) < timing.MinLeadership
}

// eligible returns the candidates that could serve as the master, the best first.
func (m *Master) eligible(cluster *placement.Map) (nodes []string) {
	ranking := m.ranking()
	for _, c := range m.Candidates() {
		node, _ := cluster.Node(c.ID)
		hasKeys := slices.ContainsFunc(cluster.Groups, func(g placement.Group) bool { return slices.Contains(g.Warm(), c.ID) })
		if hasKeys && c.Redis != "" && node.State == placement.Member && !ranking.Shuns(c.ID) {
			nodes = append(nodes, c.ID)
		}
	}
	return ranking.Sorted(nodes)
}
