package acks

import (
	"context"
	"slices"
	"sync"
	"time"
)

// A node's offset is a sum over all groups: its replica's index, or the group's commit index if it has no replica. So the offsets of all
// nodes are comparable, and their differences count the entries that a node lacks.

// Offsets returns the offsets of some nodes in some groups, and the longest lags of their replicas. If a group has no leader, the last
// report counts.
func (t *Tracker) Offsets(ctx context.Context, groups []uint64, nodes []string) (offsets map[string]uint64, lags map[string]time.Duration) {
	onlySelf := slices.Equal(nodes, []string{t.cfg.Self})
	lacksReplica := slices.ContainsFunc(groups, func(group uint64) bool { return t.appliedHere(group) == 0 })
	if !onlySelf || lacksReplica {
		t.refresh(ctx, groups)
	}
	offsets = map[string]uint64{}
	lags = map[string]time.Duration{}
	for _, group := range groups {
		report := t.reports.of(group)
		applied := t.appliedHere(group)
		for _, node := range nodes {
			position, member := report.PositionOf(node)
			switch {
			case node == t.cfg.Self && applied > 0:
				position.Index = applied
			case !member:
				position.Index = report.Commit
			}
			offsets[node] += position.Index
			lags[node] = max(lags[node], position.Lag)
		}
	}
	return offsets, lags
}

// Behind returns the nodes whose replica of one of the groups is far behind its leader.
func (t *Tracker) Behind(ctx context.Context, groups []uint64) map[string]bool {
	t.refresh(ctx, groups)
	behind := map[string]bool{}
	for _, group := range groups {
		for _, position := range t.reports.of(group).Positions {
			if position.Behind {
				behind[position.Node] = true
			}
		}
	}
	return behind
}

// appliedHere returns 0 without a replica, and for a cold one.
func (t *Tracker) appliedHere(group uint64) uint64 {
	replica := t.cfg.Replica(group)
	if replica == nil {
		return 0
	}
	return replica.Applied()
}

// refresh updates the reports about groups.
func (t *Tracker) refresh(ctx context.Context, groups []uint64) {
	elsewhere := slices.DeleteFunc(slices.Clone(groups), func(group uint64) bool {
		leader, _ := t.cfg.Leader(group)
		return leader == "" || leader == t.cfg.Self || !t.reaches(leader)
	})
	if len(elsewhere) > 0 {
		for _, figures := range t.cfg.Figures(ctx, elsewhere) {
			t.reports.store(figures.Progress)
		}
	}
	t.reports.store(t.Reports(ctx, t.cfg.Self, groups)...)
}

// reportCache keeps the last report about each group.
type reportCache struct {
	mu      sync.Mutex
	byGroup map[uint64]Report
}

func (c *reportCache) store(reports ...Report) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, report := range reports {
		report.Positions = slices.Clone(report.Positions) // the roster keeps them
		last := c.byGroup[report.Group]
		if report.Commit < last.Commit { // it is late, or its leader is deposed
			continue
		}
		for i, position := range report.Positions {
			if position.Index == 0 {
				known, _ := last.PositionOf(position.Node)
				report.Positions[i].Index = known.Index
			}
		}
		c.byGroup[report.Group] = report
	}
}

func (c *reportCache) of(group uint64) Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byGroup[group]
}
