package shard

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
)

const (
	// checkPeriod is how often a node looks for problems.
	checkPeriod = time.Second
	// calmPeriod is how often a node that sees no problem asks the others for their status.
	calmPeriod = 10 * time.Second
)

// monitor knows the current health of the cluster, for the log and for error texts. While all is
// well, it rarely asks other nodes. See decision 0026.
type monitor struct {
	self     string
	cluster  func() placement.Map // the cluster map or, if there is none yet, a map that has only the members
	full     func() error         // why this node's disk takes no more writes, or nil
	host     *consensus.Host
	peers    *peerClient
	statuses func(ctx context.Context, nodes []string) []op.NodeStatus // asks nodes for their status

	now     atomic.Pointer[Health] // never nil
	journal *journal
}

// run checks the cluster from time to time, until ctx ends.
func (m *monitor) run(ctx context.Context) {
	var asked time.Time
	for tasks.Pause(ctx, consensus.UntilNext(checkPeriod)) {
		cluster := m.cluster()
		neighbours := neighboursOf(m.self, cluster)
		if time.Since(asked) >= calmPeriod || m.suspects(neighbours) {
			asked = time.Now()
			m.note(Diagnose(cluster, m.statuses(ctx, neighbours)))
		} else {
			m.note(*m.now.Load())
		}
	}
}

// note stores the present health of the cluster.
func (m *monitor) note(h Health) {
	m.now.Store(&h)
	m.journal.note(h.Problems, time.Now())
}

// neighboursOf returns self and the nodes that share a group or the zone with it.
func neighboursOf(self string, m placement.Map) []string {
	near := append(slices.Clip(m.Voters()), self)
	here, _ := m.Node(self)
	for _, n := range m.Nodes {
		if here.Zone != "" && n.Zone == here.Zone {
			near = append(near, n.ID)
		}
	}
	for _, g := range m.Groups {
		if _, shared := g.Member(self); shared {
			for _, r := range g.Members() {
				near = append(near, r.Node)
			}
		}
	}
	slices.Sort(near)
	return slices.Compact(near)
}

// suspects reports whether this node sees a sign that something is wrong.
func (m *monitor) suspects(neighbours []string) bool {
	if len(m.now.Load().Problems) > 0 || m.full() != nil {
		return true
	}
	return m.host.Leaderless() || slices.ContainsFunc(neighbours, func(id string) bool { return id != m.self && !m.peers.Reachable(id) })
}

// detail returns figures of this node about a problem, for the log.
func (m *monitor) detail(p Problem) []any {
	if full := m.full(); full != nil && (p.Cause == DiskFull || p.Cause == NoSpace) {
		return []any{"reason", full}
	}
	return nil
}

// trouble says why a group takes no requests now.
func (m *monitor) trouble(group uint64) string {
	if why := m.problemOf(group); why != "" {
		return why
	}
	return groupNames([]uint64{group}) + " has no leader now"
}

// problemOf says why a group takes no writes, or returns "" if this node knows of no reason.
func (m *monitor) problemOf(group uint64) string {
	for _, p := range m.now.Load().Problems {
		if p.Cause.stopsWrites() && slices.Contains(p.Groups, group) && !m.isOver(p.Cause, group) {
			return Problem{p.Cause, []uint64{group}, p.Nodes}.String()
		}
	}
	return ""
}

// isOver reports whether a group that had no leader at the last check has one now.
func (m *monitor) isOver(c Cause, group uint64) bool {
	return (c == NoLeader || c == NoMajority) && m.host.Leader(group) != ""
}
