package replication

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/placement"
)

func TestMonitorFollowsTheRole(t *testing.T) {
	self := Instance{Node: "n1"}
	other := Instance{Node: "n2"}
	synctest.Test(t, func(t *testing.T) {
		var topology Topology
		m := NewMonitor(self.Node, func() Topology { return topology })
		for _, step := range []struct {
			name                  string
			topology              Topology
			lasts                 time.Duration
			events                []Event
			isMaster, failingOver bool
		}{
			{"start", Topology{}, time.Second, nil, false, true},
			{"first master", Topology{Master: self}, time.Second, nil, true, false},
			{"election", Topology{}, time.Second, nil, true, true},
			{"new master", Topology{Master: other}, time.Second, nil, true, true},
			{"later", Topology{Master: other}, time.Minute, nil, true, false},
			{"cut off", Topology{}, time.Minute, []Event{CutOff}, false, true},
			{"back", Topology{Master: other}, time.Minute, nil, true, false},
			{"drained", Topology{Master: other, Drained: true}, time.Second, nil, false, false},
			{"stopping", Topology{Master: other, Stopping: true}, time.Second, nil, false, true},
			{"named by Sentinels", Topology{Master: self, Sentinel: true}, time.Minute, []Event{Promoted}, true, false},
			{"handed over", Topology{Master: other, Sentinel: true}, time.Minute, []Event{Demoted}, false, false},
		} {
			topology = step.topology
			var events []Event
			for range step.lasts / Period {
				time.Sleep(Period)
				if event := m.Check(); event != Unchanged {
					events = append(events, event)
				}
			}
			if !slices.Equal(events, step.events) || m.Role().IsMaster != step.isMaster || m.FailingOver() != step.failingOver {
				t.Errorf("events %v, master %v, failing over %v; want %+v", events, m.Role().IsMaster, m.FailingOver(), step)
			}
		}
		time.Sleep(time.Minute)
		if !m.FailingOver() || m.CutOff() {
			t.Errorf("after a pause of the process: failing over %v, cut off %v; want only the first", m.FailingOver(), m.CutOff())
		}
	})
}

func TestAWitnessCountsForWritesButIsNotListed(t *testing.T) {
	t.Parallel()
	topology := Topology{Master: Instance{Node: "n1"}, Others: []Instance{{Node: "n2"}}, Witnesses: 1}
	m := NewMonitor("n1", func() Topology { return topology })
	if !m.HasReplicas(2) || m.HasReplicas(3) || len(m.Role().replicas) != 1 {
		t.Errorf("want two replicas for min-replicas-to-write, and one in %+v", m.Role())
	}
	topology.Witness = true
	if m.Role().IsMaster {
		t.Error("a witness without a Sentinel says that it is the master")
	}
}

func TestAwaitCountsReplicasThatHaveTheWrite(t *testing.T) {
	const index, timeout = 7, time.Minute
	group := placement.Group{ID: 1, Replicas: []placement.Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}}
	for name, c := range map[string]struct {
		down   []string
		lag    time.Duration // of n3
		wanted int64
		count  int
		takes  time.Duration
	}{
		"a majority is known":       {lag: time.Hour, wanted: 1, count: 1},
		"a replica catches up":      {lag: time.Second, wanted: 2, count: 2, takes: time.Second},
		"a replica stays behind":    {lag: time.Hour, wanted: 2, count: 1, takes: timeout},
		"more than the cluster has": {wanted: 9, count: 2},
		"a replica is down":         {down: []string{"n3"}, wanted: 2, count: 1},
		"cut off":                   {down: []string{"n2", "n3"}, wanted: 1, count: 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			copies := Copies{
				Map:       func() *placement.Map { return &placement.Map{Groups: []placement.Group{group}} },
				Reachable: func(node string) bool { return !slices.Contains(c.down, node) },
				Stored: func(_ context.Context, _, _ uint64, nodes []string, _ int) int {
					if slices.Contains(nodes, "n3") && time.Since(began) < c.lag {
						return len(nodes) - 1
					}
					return len(nodes)
				},
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			count := copies.Await(ctx, c.wanted, func(uint64) uint64 { return index })
			if took := time.Since(began).Round(time.Second); count != c.count || took != c.takes {
				t.Errorf("%s: %d after %v, want %d after %v", name, count, took, c.count, c.takes)
			}
		})
	}
}

func TestAwaitNeedsNoAnswerOfASlowReplica(t *testing.T) {
	const index = 7
	group := placement.Group{ID: 1, Replicas: []placement.Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}, {Node: "n4"}, {Node: "n5"}}}
	synctest.Test(t, func(t *testing.T) {
		copies := Copies{
			Map:       func() *placement.Map { return &placement.Map{Groups: []placement.Group{group}} },
			Reachable: func(string) bool { return true },
			Stored: func(_ context.Context, _, _ uint64, nodes []string, wanted int) int {
				if wanted == len(nodes) {
					time.Sleep(time.Second)
				}
				return wanted
			},
		}
		began := time.Now()
		count := copies.Await(t.Context(), 3, func(uint64) uint64 { return index })
		if took := time.Since(began); count != 3 || took != 0 {
			t.Errorf("%d after %v, want 3 at once", count, took)
		}
	})
}
