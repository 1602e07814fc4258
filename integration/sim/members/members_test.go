package members

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// TestSimNodesJoinAndLeave while clients write: none of them notices.
func TestSimNodesJoinAndLeave(t *testing.T) {
	short.Skip(t)
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		stop := c.Writing()
		c.Join("n4")
		c.Settle("spread over n4", func(m placement.Map) bool { return len(m.Replicas("n4")) >= 2 })
		c.SetNode("n2", "leaving")
		c.Settle("off n2", func(m placement.Map) bool { return len(m.Replicas("n2")) == 0 })
		stop()
		c.SetNode("n2", "removed")
		time.Sleep(5 * time.Second)
		select {
		case err := <-c.Nodes["n2"].Node.Failed():
			t.Logf("n2: %v", err)
		default:
			t.Error("a removed node goes on")
		}
		c.Halt("n2")
		delete(c.Nodes, "n2")
		c.Init = append(c.Init[:1], c.Init[2:]...)
		c.CheckDigests()
		c.Join("n2") // another node with that name
		c.Settle("spread over n2", func(m placement.Map) bool { return len(m.Replicas("n2")) > 0 })
	})
}

// TestSimNodesStayIfOthersHaveNoRoom for the bytes of their replicas.
func TestSimNodesStayIfOthersHaveNoRoom(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 4)
		c.Tune = func(cfg *shard.Config) { cfg.Memory = 1 << 20 }
		c.Form()
		cl := c.From("n1")
		for i := range 95 {
			if _, err := cl.Set(t.Context(), fmt.Sprint("key ", i), make([]byte, 10_000)); err != nil {
				t.Fatal(err)
			}
		}
		c.Join("n4")
		c.Settle("spread over n4", func(m placement.Map) bool { return len(m.Replicas("n4")) == 3 })
		_, err := c.Try(clusterop.SetNode{Node: "n2", State: "leaving"}, op.Local)
		if err == nil || !strings.Contains(err.Error(), "no room") {
			t.Errorf("n2 leaves, though the others are full: %v", err)
		}
		for i := range 40 {
			if _, err := cl.Delete(t.Context(), fmt.Sprint("key ", i)); err != nil {
				t.Fatal(err)
			}
		}
		c.SetNode("n2", "leaving")
		c.Settle("off n2", func(m placement.Map) bool { return len(m.Replicas("n2")) == 0 })
	})
}

// TestSimLostNodesAreReplaced by others, or by a new one of the same name.
func TestSimLostNodesAreReplaced(t *testing.T) {
	short.Skip(t)
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		stop := c.Writing()
		c.Halt("n3")
		delete(c.Nodes, "n3")
		c.SetNode("n3", "lost")
		time.Sleep(3 * time.Second)
		c.Join("n3")
		c.Settle("on the new n3", func(m placement.Map) bool { return len(m.Replicas("n3")) == 4 })
		stored, err := c.Nodes["n3"].Store.Stored()
		for _, id := range stored {
			if id.Generation == 1 || err != nil {
				t.Errorf("the new n3 has had replica %v of the old one, %v", id, err)
			}
		}
		stop()
		c.CheckDigests()
	})
}

// TestSimSilentNodesAreReplaced after ten minutes, if there is room.
func TestSimSilentNodesAreReplaced(t *testing.T) {
	short.Skip(t)
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		c.Halt("n3")
		time.Sleep(15 * time.Minute)
		if n, _ := c.ClusterMap().Node("n3"); n.State != placement.Member {
			t.Error("a node was given up though nobody can take its place")
		}
		c.Join("n4")
		c.Settle("without n3", func(m placement.Map) bool {
			n, _ := m.Node("n3")
			return n.State == placement.Lost && len(m.Replicas("n4")) == 4
		})
		if err := c.Start("n3"); err == nil {
			select {
			case err := <-c.Nodes["n3"].Node.Failed():
				t.Logf("n3: %v", err)
			case <-time.After(time.Minute):
				t.Error("the node that was given up goes on")
			}
		}
	})
}

// TestSimReplicasInQuarantineAreReplaced on the same node.
func TestSimReplicasInQuarantineAreReplaced(t *testing.T) {
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		c.Halt("n2")
		if err := c.Nodes["n2"].Store.Quarantine(2, "for this test"); err != nil {
			t.Fatal(err)
		}
		c.Restart("n2")
		c.Settle("replaced", func(m placement.Map) bool {
			g, _ := m.Group(2)
			return slices.ContainsFunc(g.Replicas, func(r placement.Replica) bool { return r.Node == "n2" && r.Generation > 1 })
		})
		c.CheckDigests()
	})
}

// TestSimStrangersCannotJoin as an older version. TestSecondProcessPushesOutNoLivingNode has a name that is taken.
func TestSimStrangersCannotJoin(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		c.Nodes["n4"] = simcluster.NewNode(t, "n4")
		c.Nodes["n4"].Join = []string{"n1"}
		c.Tune = func(cfg *shard.Config) { cfg.Features = shard.Features{Newest: op.NewestFeatures - 1} }
		if err := c.Start("n4"); err == nil || !strings.Contains(err.Error(), "install the version") {
			t.Errorf("a node that does not know the cluster's level: %v", err)
		}
	})
}

// TestSimNodesWaitForTheClusterThatTheyJoin.
func TestSimNodesWaitForTheClusterThatTheyJoin(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		early := simcluster.NewNode(t, "n4")
		early.Join = []string{"n2"}
		c.Nodes["n4"] = early
		joined := make(chan error, 1)
		go func() { joined <- c.Start("n4") }()
		time.Sleep(10 * time.Second)
		synctest.Wait()
		c.Form()
		if err := <-joined; err != nil {
			t.Errorf("n4, which was there first, does not join: %v", err)
		}
	})
}

// TestSimRemovedNodesDisturbNobody: a node is given up while it is cut off. When it is back, it ends, and no group votes.
func TestSimRemovedNodesDisturbNobody(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		c.Join("n4")
		c.Settle("spread over n4", func(m placement.Map) bool { return len(m.Replicas("n4")) > 0 })
		c.Fabric.Isolate("n3")
		time.Sleep(3 * time.Second)
		c.SetNode("n3", "lost")
		c.Settle("off n3", func(m placement.Map) bool { return len(m.Replicas("n3")) == 0 && !slices.Contains(m.Voters(), "n3") })
		time.Sleep(10 * time.Second) // for preferred leaders
		before := c.Terms("n1")
		c.Fabric.HealAll()
		select {
		case err := <-c.Nodes["n3"].Node.Failed():
			if !strings.Contains(err.Error(), "removed from the cluster") {
				t.Errorf("n3 ends with %v", err)
			}
		case <-time.After(time.Minute):
			t.Error("a node that was given up goes on")
		}
		time.Sleep(10 * time.Second)
		if now := c.Terms("n1"); !maps.Equal(now, before) {
			t.Errorf("the terms are %v, were %v", now, before)
		}
	})
}

// TestSimDrainsCanBeTakenBack, repeated, and made of two nodes at once, also if one of these is dead. None is begun that cannot end.
func TestSimDrainsCanBeTakenBack(t *testing.T) {
	short.Skip(t)
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		c.Join("n4")
		c.Join("n5")
		c.Settle("spread", func(m placement.Map) bool { return len(m.Replicas("n4"))+len(m.Replicas("n5")) > 0 })
		stop := c.Writing()
		for range 2 {
			c.SetNode("n2", "leaving")
			time.Sleep(200 * time.Millisecond)
		}
		c.SetNode("n2", "member")
		c.Settle("as before", func(m placement.Map) bool { return len(m.Replicas("n2")) > 0 })
		c.SetNode("n2", "leaving")
		c.SetNode("n3", "leaving")
		c.Halt("n3")
		empty := func(m placement.Map) bool { return len(m.Replicas("n2"))+len(m.Replicas("n3")) == 0 }
		c.Settle("off n2 and n3", empty)
		c.Restart("n3")
		c.Settle("still off n3", empty)
		if _, err := c.Try(clusterop.SetNode{Node: "n4", State: "leaving"}, op.Local); err == nil || !strings.Contains(err.Error(), "no other node can take its replicas") {
			t.Errorf("one of three nodes that are left leaves: %v", err)
		}
		stop()
	})
}

// TestSimNoMajorityIsGivenUp: a node is not lost while the groups need it.
func TestSimNoMajorityIsGivenUp(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		c.Halt("n2")
		time.Sleep(time.Second)
		if _, err := c.Try(clusterop.SetNode{Node: "n3", State: "lost"}, op.Local); err == nil || !strings.Contains(err.Error(), "has no majority without it; ringraft cluster health says") {
			t.Errorf("n3 is declared lost while n2 is down: %v", err)
		}
		c.SetNode("n2", "lost")
	})
}
