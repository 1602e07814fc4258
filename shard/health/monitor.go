package health

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

const (
	// checkPeriod is how often a node looks for problems.
	checkPeriod = time.Second
	// CalmPeriod is how often a node that sees no problem asks the others for their status.
	CalmPeriod = 10 * time.Second
	// nodesPerCheck is how many nodes may ask the meta group's voters in each checkPeriod, while a problem lasts.
	nodesPerCheck = 12
)

// Config is what a [Monitor] needs from its node.
type Config struct {
	Self       string
	Log        *slog.Logger
	Cluster    func() placement.Map      // the cluster map or, if there is none yet, a map that has only the members
	Full       func() error              // why this node's disk takes no more writes, or nil
	Impaired   func() bool               // whether its disk, its links or its ports need attention
	Leader     func(group uint64) string // as the replica here knows it, or ""
	Leaderless func() bool               // whether a replica here knows no leader
	Reachable  func(node string) bool
	// Statuses asks nodes for their status.
	Statuses func(ctx context.Context, nodes []string) []clusterop.NodeStatus
}

// Monitor knows the current health of the cluster, for the log and for error texts. While all is well, it rarely asks other nodes.
type Monitor struct {
	cfg     Config
	now     atomic.Pointer[Health] // never nil
	journal *journal
}

// NewMonitor returns a monitor that knows of no problem.
func NewMonitor(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg}
	m.journal = newJournal(cfg.Log, cfg.Self, m.detail)
	m.now.Store(new(Health))
	return m
}

// Health returns the last diagnosis.
func (m *Monitor) Health() Health { return *m.now.Load() }

// Run checks the cluster from time to time, until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var asked time.Time
	skip := 0 // checks
	for tasks.Pause(ctx, consensus.UntilNext(checkPeriod)) {
		cluster := m.cfg.Cluster()
		neighbours := Neighbours(m.cfg.Self, cluster)
		urgent := skip == 0 && m.suspects(neighbours)
		if !urgent && time.Since(asked) < CalmPeriod {
			skip = max(skip-1, 0)
			m.Set(*m.now.Load())
			continue
		}
		if urgent { // the cause may be overload, which the questions of many nodes would prolong
			skip = (len(cluster.Nodes) - 1) / nodesPerCheck
		}
		asked = time.Now()
		m.Set(Diagnose(cluster, m.cfg.Statuses(ctx, neighbours)))
	}
}

// Set stores the present health of the cluster. Others may call it only before Run.
func (m *Monitor) Set(h Health) {
	m.now.Store(&h)
	m.journal.note(h.Problems, time.Now())
}

// Neighbours returns self and the nodes that share a group or the zone with it.
func Neighbours(self string, m placement.Map) []string {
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
func (m *Monitor) suspects(neighbours []string) bool {
	if len(m.now.Load().Problems) > 0 || m.cfg.Full() != nil || m.cfg.Impaired() {
		return true
	}
	return m.cfg.Leaderless() || slices.ContainsFunc(neighbours, func(id string) bool { return id != m.cfg.Self && !m.cfg.Reachable(id) })
}

// detail returns figures of this node about a problem, for the log.
func (m *Monitor) detail(p Problem) []any {
	if full := m.cfg.Full(); full != nil && (p.Cause == DiskFull || p.Cause == NoSpace) {
		return []any{"reason", full}
	}
	if p.Detail != "" {
		return []any{"reason", p.Detail}
	}
	return nil
}

// Trouble says why a group takes no requests now.
func (m *Monitor) Trouble(group uint64) string {
	if why := m.ProblemOf(group); why != "" {
		return why
	}
	for _, p := range m.now.Load().Problems {
		if p.Cause == BrokenLink && p.involves(m.cfg.Self) {
			return m.cfg.Self + " reaches no leader of " + groupNames([]uint64{group}) + ", since " + p.String()
		}
	}
	return groupNames([]uint64{group}) + " has no leader now"
}

// ProblemOf says why a group takes no writes, or returns "" if this node knows of no reason.
func (m *Monitor) ProblemOf(group uint64) string {
	for _, p := range m.now.Load().Problems {
		if p.Cause.stopsWrites() && slices.Contains(p.Groups, group) && !m.isOver(p.Cause, group) {
			p.Groups = []uint64{group}
			return p.String()
		}
	}
	return ""
}

// isOver reports whether a group that had no leader at the last check has one now.
func (m *Monitor) isOver(c Cause, group uint64) bool {
	return (c == NoLeader || c == NoMajority) && m.cfg.Leader(group) != ""
}

// Shortage says why the cluster has fewer working replicas than it should have, as far as this node knows, or returns "".
func (m *Monitor) Shortage() string {
	for _, p := range m.Health().Problems {
		if p.Cause.costsCopies() {
			return p.String()
		}
	}
	return ""
}

// IsSilent reports whether the last diagnosis has found that this node does not reach another one, and it still does not.
func (m *Monitor) IsSilent(node string) bool {
	return !m.cfg.Reachable(node) && slices.ContainsFunc(m.Health().Problems, func(p Problem) bool {
		return (p.Cause == Silent || p.Cause == NoMajority || p.Cause == BrokenLink) && p.involves(node)
	})
}

// Quarantined reports whether the last diagnosis has found a node's replica of a group in quarantine.
func (m *Monitor) Quarantined(node string, group uint64) bool {
	return slices.ContainsFunc(m.Health().Problems, func(p Problem) bool {
		return p.Cause == Quarantine && slices.Contains(p.Nodes, node) && slices.Contains(p.Groups, group)
	})
}

// LacksMajority reports whether the last diagnosis has found a group without a majority, and it still has no leader.
func (m *Monitor) LacksMajority(group uint64) bool {
	return m.cfg.Leader(group) == "" && slices.ContainsFunc(m.Health().Problems, func(p Problem) bool {
		return p.Cause == NoMajority && slices.Contains(p.Groups, group)
	})
}
