package consensus

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/shard/health"
)

// A cut is one broken direction. A firewall refuses new connections in it, and a bad route loses its packets.
type cut struct {
	from, to string
	refuses  bool
}

func (x cut) apply(c *simcluster.Cluster) {
	if x.refuses {
		c.Fabric.Refuse(x.from, x.to)
		c.Fabric.Reset(x.from, x.to)
	} else {
		c.Fabric.CutOneWay(x.from, x.to)
	}
}

func allCuts(nodes int) (all []cut) {
	for from := range nodes {
		for to := range nodes {
			if from != to {
				all = append(all, cut{from: fmt.Sprint("n", from+1), to: fmt.Sprint("n", to+1)})
			}
		}
	}
	return all
}

// takesWrites reports whether each group takes a write through one of some nodes.
func takesWrites(c *simcluster.Cluster, nodes []string) bool {
	m := c.ClusterMap()
	for _, g := range m.Groups {
		writes := func(node string) bool { return c.At(node, op.Set{Key: workload.KeyOf(m, g.ID)}, op.Local).Err == nil }
		if !suite.ComesTrue(10*time.Second, func() bool { return slices.ContainsFunc(nodes, writes) }) {
			return false
		}
	}
	return true
}

// checkCuts stops each node that the status or its stop hook allows to stop, and expects writes to go on. All nodes run, so none may be
// called stopped while somebody reaches it.
func checkCuts(c *simcluster.Cluster, cuts []cut) {
	t := c.T
	nodes := c.Without("")
	for _, x := range cuts {
		x.apply(c)
	}
	time.Sleep(6 * time.Second)
	var answers []clusterop.NodeStatus
	for _, node := range nodes {
		answers = append(answers, c.StatusOf(node))
	}
	h := health.Diagnose(c.ClusterMap(), answers)
	named := slices.ContainsFunc(h.Problems, func(p health.Problem) bool { return p.Cause == health.BrokenLink })
	if named != (len(cuts) > 0) || len(cuts) == 0 && h.State() != health.Healthy {
		t.Errorf("cuts %v: %s, with the problems %v", cuts, h, h.Problems)
	}
	for _, p := range h.Problems {
		if text := h.Now(p); strings.Contains(text, "recover") || strings.Contains(text, "does not answer") {
			t.Errorf("cuts %v: the status says %q", cuts, text)
		}
	}
	for _, node := range nodes {
		if h.State() != health.Healthy && c.Nodes[node].Node.Shutdown().MayStop(t.Context()) != nil {
			continue
		}
		c.Halt(node)
		if !takesWrites(c, c.Without(node)) {
			t.Errorf("cuts %v: %s; %s may stop, and then no writes are taken", cuts, h, node)
		}
		c.Restart(node)
		time.Sleep(5 * time.Second)
	}
	c.Fabric.HealAll()
	time.Sleep(2 * time.Second)
}

func TestSimANodeThatMayStopLeavesAMajorityWhateverIsCut(t *testing.T) {
	t.Parallel()
	routes := allCuts(3)
	for _, refuses := range []bool{false, true} {
		t.Run(fmt.Sprint("3 nodes, refusing ", refuses), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newSettledCluster(t, 3, 1, 3)
				for pattern := range 1 << len(routes) {
					var cuts []cut
					for i, x := range routes {
						if pattern>>i&1 == 1 {
							cuts = append(cuts, cut{x.from, x.to, refuses})
						}
					}
					checkCuts(c, cuts)
				}
			})
		})
	}
	for nodes, replicas := range map[int]int{5: 5, 6: 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newSettledCluster(t, nodes, 2, replicas)
				random := rand.New(rand.NewPCG(uint64(nodes), 0))
				patterns := 5
				if *suite.LongFlag {
					patterns = 200
				}
				for pattern := range patterns {
					cuts := allCuts(nodes)
					random.Shuffle(len(cuts), func(i, j int) { cuts[i], cuts[j] = cuts[j], cuts[i] })
					cuts = cuts[:pattern%(2*nodes)]
					for i := range cuts {
						cuts[i].refuses = random.IntN(3) == 0
					}
					checkCuts(c, cuts)
				}
			})
		})
	}
}

func TestSimEachNodeKnowsThatOnlyALinkIsBroken(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c, master := newStandalone(t, nil)
		cutOff, third := c.Without(master)[0], c.Without(master)[1]
		c.Do(clusterop.SetConfig{Name: "replace-after", Value: "1m"}, op.Local)
		c.Fabric.Cut(master, cutOff)
		time.Sleep(75 * time.Second)
		pair := slices.Sorted(slices.Values([]string{master, cutOff}))
		want := fmt.Sprintf("degraded: %s and %s cannot reach each other (from %[1]s to %[2]s: ", pair[0], pair[1])
		for id, s := range c.Nodes {
			for _, h := range []health.Health{c.Health(id), s.Node.Health()} {
				if !strings.HasPrefix(h.String(), want) {
					t.Errorf("%s says %q, want %q", id, h, want)
				}
			}
			members := s.Node.Front().Roster().View().Members
			if members[cutOff].Serves(roster.RedisPort) || !members[cutOff].Running || !members[third].Serves(roster.RedisPort) {
				t.Errorf("%s has %+v of the node that is cut off, and %+v of the third", id, members[cutOff].Reach, members[third].Reach)
			}
			if err := s.Node.Ready(); (err != nil) != (id == cutOff) {
				t.Errorf("%s is ready: %v", id, err)
			}
		}
		if silent := c.StatusOf(master).Silent; len(silent) > 0 {
			t.Errorf("the master is going to replace %v", silent)
		}
	})
}

func TestSimANodeStaysReadyIfOthersTakeItsGroupDown(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newSettledCluster(t, 6, 4, 3)
		holders := c.ClusterMap().Groups[0].Warm()
		c.Halt(holders[0])
		c.Halt(holders[1])
		time.Sleep(10 * time.Second)
		if err := c.Nodes[holders[2]].Node.Ready(); err != nil {
			t.Errorf("%s is not ready: %v", holders[2], err)
		}
		c.Fabric.Isolate(holders[2])
		time.Sleep(10 * time.Second)
		if c.Nodes[holders[2]].Node.Ready() == nil {
			t.Errorf("%s is cut off, and ready", holders[2])
		}
	})
}

func TestSimAFollowerThatLacksManyBytesIsBehind(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c, master := newStandalone(t, nil)
		late, third := c.Without(master)[0], c.Without(master)[1]
		c.Halt(late)
		for range 30 {
			c.Do(op.Set{Key: []byte("report"), Value: make([]byte, 1<<20)}, op.Local)
		}
		c.Fabric.SetRate(late, 4<<20)
		c.Restart(late)
		time.Sleep(2 * time.Second)
		if h := c.Health(third); !strings.Contains(h.String(), late+" has not caught up") || c.Nodes[third].Node.Shutdown().MayStop(t.Context()) == nil {
			t.Errorf("%s, or %s may stop", h, third)
		}
		if !suite.ComesTrue(time.Minute, func() bool { return c.Health(third).State() == health.Healthy }) {
			t.Error(c.Health(third))
		}
	})
}

// Each node has a broken link to more nodes than an answer about all nodes may name.
func TestSimAStatusOfAllNodesHasOnlyAFewLinksOfEach(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newSettledCluster(t, 7, 1, 3)
		for _, node := range c.Without("n1") {
			for _, other := range c.Without("n1") {
				if node != other {
					c.Fabric.CutOneWay(node, other)
				}
			}
		}
		time.Sleep(6 * time.Second)
		var answers []clusterop.NodeStatus
		err := op.DecodeDetail(c.At("n1", clusterop.Status{All: true}, op.Local).Detail, &answers)
		if err != nil || len(answers) != 7 {
			t.Fatalf("%d answers, %v", len(answers), err)
		}
		if sound := answers[0].Links; len(sound) != 4 || sound[3].RoundTrip == 0 {
			t.Errorf("n1 has the links %v, want 4 with their round trips", sound)
		}
		for _, s := range answers[1:] {
			if own := c.StatusOf(s.Node).Links; len(s.Links) != 4 || !s.Links[3].Broken() || len(own) != 6 {
				t.Errorf("%s has the links %v, of which %v are passed on; want 6, and 4 broken ones", s.Node, own, s.Links)
			}
		}
		c.Fabric.HealAll()
	})
}
