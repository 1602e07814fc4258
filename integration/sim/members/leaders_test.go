package members

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
)

// leadersOf counts the groups that each node leads.
func leadersOf(c *simcluster.Cluster) map[string]int {
	led := map[string]int{}
	for _, g := range c.ClusterMap().Groups {
		led[c.Leader(g.ID)]++
	}
	return led
}

// groupsLedBy may be called on any goroutine.
func groupsLedBy(node *simcluster.Node) (groups int64) {
	running := node.Running()
	if running == nil {
		return 0
	}
	for _, g := range running.Map().Groups {
		if running.Front().Leads(g.ID) {
			groups++
		}
	}
	return groups
}

func awaitLeaders(c *simcluster.Cluster, when string, patience time.Duration, nodes int) {
	c.T.Helper()
	if !suite.ComesTrue(patience, func() bool { return len(leadersOf(c)) == nodes && leadersOf(c)[""] == 0 }) {
		c.T.Fatalf("%s: the leaders are %v, want %d nodes", when, leadersOf(c), nodes)
	}
}

func keepLeaders(c *simcluster.Cluster, when string, duration time.Duration) {
	c.T.Helper()
	terms := func() map[uint64]uint64 {
		all := map[uint64]uint64{}
		for id := range c.Nodes {
			maps.Copy(all, c.Terms(id))
		}
		return all
	}
	before := terms()
	time.Sleep(duration)
	if after := terms(); !maps.Equal(after, before) {
		c.T.Fatalf("%s: the terms have gone from %v to %v", when, before, after)
	}
}

func TestSimLeadersSpreadOnlyToWarmReplicas(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 6, 12)
		var busy atomic.Bool // n1
		c.Tune = func(cfg *shard.Config) {
			isFirst := cfg.ID == "n1"
			cfg.MemoryCopies = 2
			cfg.ProcessorLoad = func() float64 {
				if isFirst && busy.Load() {
					return 1
				}
				return 0.1
			}
		}
		c.Form()
		c.AwaitRoles()
		time.Sleep(5 * time.Second)
		before := leadersOf(c)
		busy.Store(true)
		time.Sleep(30 * time.Second)
		keepLeaders(c, "under steady load", 75*time.Second)
		for _, g := range c.ClusterMap().Groups {
			if leader := c.Leader(g.ID); !slices.Contains(g.Warm(), leader) {
				t.Errorf("group %d is led by %q, and its warm replicas are %v", g.ID, leader, g.Warm())
			}
		}
		if after := leadersOf(c); after["n1"] >= before["n1"] {
			t.Errorf("the leaders have gone from %v to %v, want fewer at n1", before, after)
		}
	})
}

func TestSimLeadersSpreadOnlyWhileTheirNodeLacksProcessors(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 6, 6)
		var perGroup, neighbours atomic.Int64 // percent of a node's processors
		c.Tune = func(cfg *shard.Config) {
			node := c.Nodes[cfg.ID]
			cfg.ProcessorLoad = func() float64 { return min(float64(neighbours.Load()+perGroup.Load()*groupsLedBy(node))/100, 1) }
		}
		c.Form()
		awaitLeaders(c, "at the start", 10*time.Second, 2)
		time.Sleep(5 * time.Second)
		first := leadersOf(c)
		neighbours.Store(100)
		keepLeaders(c, "on one busy machine", 15*time.Second)
		neighbours.Store(0)
		perGroup.Store(30)
		awaitLeaders(c, "under load", 15*time.Second, 6)
		keepLeaders(c, "under steady load", 75*time.Second)

		set := c.ClusterMap().Groups[0].Warm()
		c.Do(clusterop.SetPriority{Node: set[1], Priority: 200}, op.Local)
		awaitLeaders(c, "with a worse priority", 10*time.Second, 5)
		if n := leadersOf(c)[set[1]]; n > 0 {
			t.Errorf("%s leads %d groups despite its priority", set[1], n)
		}
		perGroup.Store(10)
		awaitLeaders(c, "after the load", 80*time.Second, 2)
		if last := leadersOf(c); !maps.Equal(last, first) {
			t.Errorf("the leaders are %v, want %v", last, first)
		}
	})
}

func TestSimBothOtherMembersSendTheReplicasOfALostFollower(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 6, 12)
		c.Form()
		c.WriteKeys(100)
		set := c.ClusterMap().Groups[0].Warm()
		c.Halt(set[2])
		c.SetNode(set[2], "lost")
		sendTogether := func() bool {
			senders := map[string]bool{}
			for _, g := range c.ClusterMap().Groups {
				if g.Change != nil && g.Change.Drop != nil && g.Change.Drop.Node == set[2] {
					senders[c.Leader(g.ID)] = true
				}
			}
			return senders[set[0]] && senders[set[1]]
		}
		if !suite.ComesTrue(30*time.Second, sendTogether) {
			t.Errorf("%s and %s have not sent at the same time", set[0], set[1])
		}
	})
}

// highestRate returns the writes per second of six nodes with a processor each. A write costs its leader 10 ms, and an entry each replica
// 1 ms. Such long times keep the simulation small.
func highestRate(t *testing.T, prepare func(*simcluster.Cluster)) (rate float64) {
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 6, 6)
		processors := c.AddProcessors(time.Millisecond, 0)
		c.Tune = func(cfg *shard.Config) { cfg.ProcessorLoad = processors[cfg.ID].Meter() }
		c.Form()
		time.Sleep(5 * time.Second)
		prepare(c)
		var writes atomic.Int64
		var clients sync.WaitGroup
		defer clients.Wait()
		running, stop := context.WithCancel(t.Context())
		defer stop()
		m := c.ClusterMap()
		for i := range 18 {
			group := m.Groups[i%len(m.Groups)].ID
			set := op.Set{Key: workload.KeyOf(m, group), Value: []byte("v")}
			clients.Go(func() {
				for running.Err() == nil {
					leader := cmp.Or(c.Leader(group), "n1")
					processors[leader].Work(10 * time.Millisecond)
					if c.Through(leader, set, op.Local, time.Second).Err == nil {
						writes.Add(1)
					}
				}
			})
		}
		time.Sleep(12 * time.Second)
		before := writes.Load()
		time.Sleep(4 * time.Second)
		rate = float64(writes.Load()-before) / 4
	})
	return rate
}

func TestSimSharedLeadersKeepTheHighestRate(t *testing.T) {
	t.Parallel()
	scattered := highestRate(t, func(c *simcluster.Cluster) {
		led := map[string]bool{}
		for _, g := range c.ClusterMap().Groups {
			nodes := slices.DeleteFunc(g.Warm(), func(node string) bool { return led[node] })
			led[nodes[0]] = true
			c.Do(clusterop.Transfer{Group: g.ID, To: nodes[0]}, op.Local)
		}
		awaitLeaders(c, "after the transfers", 10*time.Second, 6)
	})
	shared := highestRate(t, func(c *simcluster.Cluster) { awaitLeaders(c, "at the start", 10*time.Second, 2) })
	t.Logf("%.0f writes per second, and %.0f with a leader on each node", shared, scattered)
	if shared < 0.95*scattered {
		t.Error("the rate has fallen by more than a twentieth")
	}
}
