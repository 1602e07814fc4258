package members

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// TestSimGroupsSplit while clients write: none of them notices. A new group has its preferred leader from the beginning. Otherwise its clients
// would soon wait again.
func TestSimGroupsSplit(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		stop := c.Writing()
		for groups := 3; groups <= 5; groups++ {
			c.Split(groups)
			m := c.ClusterMap()
			if g := m.Groups[groups-1]; c.Leader(g.ID) != g.Replicas[0].Node {
				t.Errorf("%s leads the new group %d, want %s", c.Leader(g.ID), g.ID, g.Replicas[0].Node)
			}
		}
		stop()
		c.CheckDigests()
	})
}

// TestSimAnOldMapDoesNotRefuseANewIndex: a client can know the new group before a node does. Then the node gives its read to the old
// group, whose log does not have the client's index. The client must be told to try again.
func TestSimAnOldMapDoesNotRefuseANewIndex(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.SlowDisks(1) // so that the slots take some time to move
		c.Do(clusterop.SetGroups{Number: 2}, op.Local)
		leader, began, toldToRepeat := c.Leader(1), time.Now(), false
		get := op.MGet{Keys: bytes.Fields([]byte("a b c d e f g h"))} // some of them move
		for node := c.Nodes[leader].Running(); len(node.Map().Groups) < 2; time.Sleep(time.Millisecond) {
			if time.Since(began) > simcluster.AnswerTimeout {
				t.Fatal("the group is not split")
			}
			res := c.Ask(leader, op.Request{Op: get, Level: op.Session, Bound: 1 << 60})
			toldToRepeat = toldToRepeat || res.Err != nil && strings.Contains(res.Err.Message, "is moving")
		}
		if !toldToRepeat {
			t.Error("no read was told that its slot is moving")
		}
	})
}

// TestSimRepairsComeBeforeSplits: a node restarts during a split, and some of its replicas cannot run.
func TestSimRepairsComeBeforeSplits(t *testing.T) {
	t.Parallel()
	for name, broken := range map[string][]uint64{"parent and child": {1, 2}, "child": {2}} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
				c.WriteKeys(40)
				c.Do(clusterop.Transfer{Group: 1, To: "n1"}, op.Local)
				c.Do(clusterop.SetGroups{Number: 2}, op.Local)
				awaitMoment(c, "splitting", func(m placement.Map) bool {
					return m.Groups[0].Dividing() && c.Nodes["n3"].Store.Born(2, m.Groups[0].Change.ID)
				})
				restartWithout(c, "n3", broken...)
				c.Settle("divided", func(m placement.Map) bool { return len(m.Groups) == 2 })
				awaitHealth(c, "n1", "healthy")
				c.CheckKeys(40)
				c.CheckDigests()
			})
		})
	}
}

// TestSimASlowSplitYieldsToARepair: the split is sound, but one node takes no copy.
func TestSimASlowSplitYieldsToARepair(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 5, 1)
		c.Tune = func(cfg *shard.Config) { cfg.Replicas = 5 }
		c.Form()
		c.WriteKeys(40)
		c.Do(clusterop.Transfer{Group: 1, To: "n1"}, op.Local)
		c.Do(clusterop.SetGroups{Number: 2}, op.Local)
		awaitMoment(c, "splitting", func(m placement.Map) bool { return m.Groups[0].Dividing() })
		c.Halt("n5")
		restartWithout(c, "n2", 1)
		if !suite.ComesTrue(30*time.Second, func() bool { return c.ReplicaStatus("n2", 1).Role == "follower" }) {
			t.Fatalf("n2 is not repaired: %+v", c.ClusterMap().Groups[0].Change)
		}
		c.Restart("n5")
		c.Settle("divided", func(m placement.Map) bool { return len(m.Groups) == 2 })
		c.CheckKeys(40)
	})
}

// awaitMoment waits for a map, while changes may be in progress.
func awaitMoment(c *simcluster.Cluster, what string, wanted func(placement.Map) bool) {
	c.T.Helper()
	for end := time.Now().Add(time.Minute); !wanted(c.ClusterMap()); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			c.T.Fatalf("not %s: %+v", what, c.ClusterMap().Groups)
		}
	}
}

// restartWithout restarts a node with some replicas in quarantine.
func restartWithout(c *simcluster.Cluster, id string, groups ...uint64) {
	c.T.Helper()
	c.Halt(id)
	for _, group := range groups {
		err := c.Nodes[id].Store.Quarantine(group, "a test says so")
		if err != nil {
			c.T.Fatal(err)
		}
	}
	c.Restart(id)
}
