package health

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// TestMonitorAsksRarelyUntilANodeIsUnreachable, and drops a lost majority as soon as the group has a leader.
func TestMonitorAsksRarelyUntilANodeIsUnreachable(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cluster, nodes := healthyCluster(t)
		asked, reachable, leader := 0, true, "n1"
		m := NewMonitor(Config{
			Self: "n1", Log: slog.New(slog.DiscardHandler),
			Cluster:    func() placement.Map { return cluster },
			Impaired:   func() bool { return false },
			Full:       func() error { return nil },
			Leader:     func(uint64) string { return leader },
			Leaderless: func() bool { return false },
			Reachable:  func(string) bool { return reachable },
			Statuses:   func(context.Context, []string) []clusterop.NodeStatus { asked++; return nodes },
		})
		run := func() int {
			ctx, cancel := context.WithTimeout(t.Context(), CalmPeriod/2)
			defer cancel()
			asked = 0
			m.Run(ctx)
			return asked
		}
		if n := run(); n != 1 || m.Shortage() != "" {
			t.Errorf("all is well: asked %d times, found %q; want once, and nothing", n, m.Shortage())
		}
		reachable, leader, nodes[1].State, nodes[2].State = false, "", StateDown, StateDown
		if n := run(); n < 2 || !m.IsSilent("n2") || !strings.HasPrefix(m.ProblemOf(1), "group 1 has no majority") {
			t.Errorf("two nodes are down: asked %d times, found %q; want several times, and no majority", n, m.ProblemOf(1))
		}
		for len(cluster.Nodes) < 50 {
			cluster.Nodes = append(cluster.Nodes, placement.Node{ID: fmt.Sprint("x", len(cluster.Nodes))})
		}
		if n := run(); n != 1 {
			t.Errorf("two of fifty nodes are down: asked %d times, want once", n)
		}
		if leader = "n1"; m.ProblemOf(1) != "" {
			t.Errorf("with a leader: %q, want no problem", m.ProblemOf(1))
		}
	})
}
