package integration

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// split asks for a number of groups, and waits until there are as many.
func (c *simCluster) split(groups int) {
	c.t.Helper()
	if res := c.do(op.SetGroups{Number: groups}, op.Local); res.Err != nil {
		c.t.Fatalf("%d groups: %v", groups, res.Err)
	}
	c.settle("divided", func(m placement.Map) bool { return len(m.Groups) == groups })
}

// TestSimGroupsSplit while clients write: none of them notices. A new group has its preferred leader from the beginning. Otherwise its clients
// would soon wait again.
func TestSimGroupsSplit(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		stop := c.writing()
		for groups := 3; groups <= 5; groups++ {
			c.split(groups)
			m := c.clusterMap()
			if g := m.Groups[groups-1]; c.leader(g.ID) != g.Replicas[0].Node {
				t.Errorf("%s leads the new group %d, want %s", c.leader(g.ID), g.ID, g.Replicas[0].Node)
			}
		}
		stop()
		c.checkDigests()
	})
}

// divideAll asks for twice as many groups. Few splits succeed among faults, so call await when all is healed, while the clients still work.
func (c *simCluster) divideAll() (await func()) {
	groups := 2 * len(c.clusterMap().Groups)
	c.do(op.SetGroups{Number: groups}, op.Local)
	return func() {
		c.t.Logf("%d of %d groups after the faults", len(c.clusterMap().Groups), groups)
		divided := func() bool {
			m := c.clusterMap()
			if m.Restoring != 0 { // a forgotten one would delay the splits for minutes
				_, _ = c.try(op.Restore{ID: m.Restoring}, op.Local)
			}
			return len(m.Groups) >= groups
		}
		if !comesTrue(2*time.Minute, divided) {
			c.t.Errorf("there are %d groups, want %d", len(c.clusterMap().Groups), groups)
		}
		time.Sleep(time.Second) // the clients meet the last new group
	}
}

// mostGroups is how many groups divide makes at most.
const mostGroups = 6

// divide asks for one more group, at whatever node, and does not wait.
func (c *simCluster) divide(id string) {
	m := c.clusterMap()
	if n := len(m.Groups); n < mostGroups && n >= m.Wanted {
		go c.nodes[id].ask(op.Request{Op: op.SetGroups{Number: n + 1}}) // nodes may come and go meanwhile
	}
}

// TestSimAnOldMapDoesNotRefuseANewIndex: a client can know the new group before a node does. Then the node gives its read to the old
// group, whose log does not have the client's index. The client must be told to try again.
func TestSimAnOldMapDoesNotRefuseANewIndex(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		c.slowDisks(1) // so that the slots take some time to move
		c.do(op.SetGroups{Number: 2}, op.Local)
		leader, began, toldToRepeat := c.leader(1), time.Now(), false
		get := op.MGet{Keys: bytes.Fields([]byte("a b c d e f g h"))} // some of them move
		for node := c.nodes[leader].running(); len(node.Map().Groups) < 2; time.Sleep(time.Millisecond) {
			if time.Since(began) > simPatience {
				t.Fatal("the group is not split")
			}
			res := c.ask(leader, op.Request{Op: get, Level: op.Session, Bound: 1 << 60})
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
			simulate(t, 1, func(t *testing.T, c *simCluster) {
				c.writeKeys(40)
				c.do(op.Transfer{Group: 1, To: "n1"}, op.Local)
				c.do(op.SetGroups{Number: 2}, op.Local)
				c.awaitMoment("splitting", func(m placement.Map) bool {
					return m.Groups[0].Dividing() && c.nodes["n3"].store.Born(2, m.Groups[0].Change.ID)
				})
				c.restartWithout("n3", broken...)
				c.settle("divided", func(m placement.Map) bool { return len(m.Groups) == 2 })
				c.awaitHealth("n1", "healthy")
				c.checkKeys(40)
				c.checkDigests()
			})
		})
	}
}

// TestSimASlowSplitYieldsToARepair: the split is sound, but one node takes no copy.
func TestSimASlowSplitYieldsToARepair(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 5, 1)
		c.tune = func(cfg *shard.Config) { cfg.Replicas = 5 }
		c.form()
		c.writeKeys(40)
		c.do(op.Transfer{Group: 1, To: "n1"}, op.Local)
		c.do(op.SetGroups{Number: 2}, op.Local)
		c.awaitMoment("splitting", func(m placement.Map) bool { return m.Groups[0].Dividing() })
		c.halt("n5")
		c.restartWithout("n2", 1)
		if !comesTrue(30*time.Second, func() bool { return c.replicaStatus("n2", 1).Role == "follower" }) {
			t.Fatalf("n2 is not repaired: %+v", c.clusterMap().Groups[0].Change)
		}
		c.restart("n5")
		c.settle("divided", func(m placement.Map) bool { return len(m.Groups) == 2 })
		c.checkKeys(40)
	})
}

// awaitMoment waits for a map, while changes may be in progress.
func (c *simCluster) awaitMoment(what string, wanted func(placement.Map) bool) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); !wanted(c.clusterMap()); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("not %s: %+v", what, c.clusterMap().Groups)
		}
	}
}

// restartWithout restarts a node with some replicas in quarantine.
func (c *simCluster) restartWithout(id string, groups ...uint64) {
	c.t.Helper()
	c.halt(id)
	for _, group := range groups {
		err := c.nodes[id].store.Quarantine(group, "a test says so")
		if err != nil {
			c.t.Fatal(err)
		}
	}
	c.restart(id)
}
