package integration

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// join starts a node with an empty data directory that joins the cluster.
func (c *simCluster) join(id string) {
	c.t.Helper()
	s := newSimNode(c.t, id)
	s.join = []string{"nobody", "n1", "n2", "n3"}
	c.nodes[id] = s
	if err := c.start(id); err != nil {
		c.t.Fatalf("%s does not join: %v", id, err)
	}
}

// setNode changes what a node is to the cluster.
func (c *simCluster) setNode(id, state string) {
	c.t.Helper()
	if res := c.do(op.SetNode{Node: id, State: state}, op.Local); res.Err != nil {
		c.t.Fatalf("%s %s: %v", id, state, res.Err)
	}
}

// settle waits until no change is in progress and none is needed, for a minute at most.
func (c *simCluster) settle(what string, settled func(placement.Map) bool) {
	c.t.Helper()
	for range 120 {
		if m := c.clusterMap(); settled(m) && len(m.Next(placement.Report{Standalone: c.standalone()})) == 0 && !changing(m) {
			return
		}
		time.Sleep(500 * time.Millisecond)
	}
	m := c.clusterMap()
	for id, s := range c.nodes {
		if s.node != nil {
			stored, _ := s.store.Stored()
			c.t.Logf("%s has the map of epoch %d, and %v", id, s.node.Map().Epoch, stored)
		}
	}
	for _, g := range m.Groups {
		c.t.Logf("group %d: %+v, change %+v", g.ID, g.Replicas, g.Change)
	}
	c.t.Fatalf("after a minute: not %s; nodes %+v, voters %v", what, m.Nodes, m.Voters())
}

func (c *simCluster) standalone() bool {
	for _, s := range c.nodes {
		if s.node != nil {
			return s.node.Status().Standalone
		}
	}
	return false
}

func changing(m placement.Map) bool {
	for _, g := range m.Groups {
		if g.Change != nil || g.Undivided {
			return true
		}
	}
	return false
}

// writing counts some keys up until stop is called, which checks the sum.
func (c *simCluster) writing() (stop func()) {
	done, all := make(chan struct{}), sync.WaitGroup{}
	sums, cl := make([]int64, 8), c.from("n1")
	for i := range sums {
		all.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				began := time.Now()
				n, err := cl.Add(c.t.Context(), fmt.Sprint("counter ", i), 1)
				if err != nil || n != sums[i]+1 {
					c.t.Errorf("counter %d: %d after %d, %v", i, n, sums[i], err)
					return
				}
				if took := time.Since(began); took > 2*time.Second {
					c.t.Errorf("a write took %v", took)
				}
				sums[i] = n
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	return func() {
		close(done)
		all.Wait()
		for i, want := range sums {
			if n, err := cl.Add(c.t.Context(), fmt.Sprint("counter ", i), 0); err != nil || n != want {
				c.t.Errorf("counter %d is %d, want %d, %v", i, n, want, err)
			}
		}
	}
}

// TestSimNodesJoinAndLeave while clients write: none of them notices.
func TestSimNodesJoinAndLeave(t *testing.T) {
	short.Skip(t)
	simulate(t, 4, func(t *testing.T, c *simCluster) {
		stop := c.writing()
		c.join("n4")
		c.settle("spread over n4", func(m placement.Map) bool { return len(m.Replicas("n4")) >= 2 })
		c.setNode("n2", "leaving")
		c.settle("off n2", func(m placement.Map) bool { return len(m.Replicas("n2")) == 0 })
		stop()
		c.setNode("n2", "removed")
		time.Sleep(5 * time.Second)
		select {
		case err := <-c.nodes["n2"].node.Failed():
			t.Logf("n2: %v", err)
		default:
			t.Error("a removed node goes on")
		}
		c.halt("n2")
		delete(c.nodes, "n2")
		c.init = append(c.init[:1], c.init[2:]...)
		c.checkDigests()
		c.join("n2") // another node with that name
		c.settle("spread over n2", func(m placement.Map) bool { return len(m.Replicas("n2")) > 0 })
	})
}

// TestSimNodesStayIfOthersHaveNoRoom for the bytes of their replicas.
func TestSimNodesStayIfOthersHaveNoRoom(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 4)
		c.tune = func(cfg *shard.Config) { cfg.Memory = 1 << 20 }
		c.form()
		cl := c.from("n1")
		for i := range 95 {
			if _, err := cl.Set(t.Context(), fmt.Sprint("key ", i), make([]byte, 10_000)); err != nil {
				t.Fatal(err)
			}
		}
		c.join("n4")
		c.settle("spread over n4", func(m placement.Map) bool { return len(m.Replicas("n4")) == 3 })
		_, err := c.try(op.SetNode{Node: "n2", State: "leaving"}, op.Local)
		if err == nil || !strings.Contains(err.Error(), "no room") {
			t.Errorf("n2 leaves, though the others are full: %v", err)
		}
		for i := range 40 {
			if _, err := cl.Delete(t.Context(), fmt.Sprint("key ", i)); err != nil {
				t.Fatal(err)
			}
		}
		c.setNode("n2", "leaving")
		c.settle("off n2", func(m placement.Map) bool { return len(m.Replicas("n2")) == 0 })
	})
}

// TestSimLostNodesAreReplaced by others, or by a new one of the same name.
func TestSimLostNodesAreReplaced(t *testing.T) {
	short.Skip(t)
	simulate(t, 4, func(t *testing.T, c *simCluster) {
		stop := c.writing()
		c.halt("n3")
		delete(c.nodes, "n3")
		c.setNode("n3", "lost")
		time.Sleep(3 * time.Second)
		c.join("n3")
		c.settle("on the new n3", func(m placement.Map) bool { return len(m.Replicas("n3")) == 4 })
		stored, err := c.nodes["n3"].store.Stored()
		for _, id := range stored {
			if id.Generation == 1 || err != nil {
				t.Errorf("the new n3 has had replica %v of the old one, %v", id, err)
			}
		}
		stop()
		c.checkDigests()
	})
}

// TestSimSilentNodesAreReplaced after ten minutes, if there is room.
func TestSimSilentNodesAreReplaced(t *testing.T) {
	short.Skip(t)
	simulate(t, 4, func(t *testing.T, c *simCluster) {
		c.halt("n3")
		time.Sleep(15 * time.Minute)
		if n, _ := c.clusterMap().Node("n3"); n.State != placement.Member {
			t.Error("a node was given up though nobody can take its place")
		}
		c.join("n4")
		c.settle("without n3", func(m placement.Map) bool {
			n, _ := m.Node("n3")
			return n.State == placement.Lost && len(m.Replicas("n4")) == 4
		})
		if err := c.start("n3"); err == nil {
			select {
			case err := <-c.nodes["n3"].node.Failed():
				t.Logf("n3: %v", err)
			case <-time.After(time.Minute):
				t.Error("the node that was given up goes on")
			}
		}
	})
}

// TestSimReplicasInQuarantineAreReplaced on the same node.
func TestSimReplicasInQuarantineAreReplaced(t *testing.T) {
	simulate(t, 4, func(t *testing.T, c *simCluster) {
		c.halt("n2")
		if err := c.nodes["n2"].store.Quarantine(2, "for this test"); err != nil {
			t.Fatal(err)
		}
		c.restart("n2")
		c.settle("replaced", func(m placement.Map) bool {
			g, _ := m.Group(2)
			return slices.ContainsFunc(g.Replicas, func(r placement.Replica) bool { return r.Node == "n2" && r.Generation > 1 })
		})
		c.checkDigests()
	})
}

// TestSimStrangersCannotJoin as an older version. TestSecondProcessPushesOutNoLivingNode has a name that is taken.
func TestSimStrangersCannotJoin(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		c.nodes["n4"] = newSimNode(t, "n4")
		c.nodes["n4"].join = []string{"n1"}
		c.tune = func(cfg *shard.Config) { cfg.Features = shard.Features{Newest: op.NewestFeatures - 1} }
		if err := c.start("n4"); err == nil || !strings.Contains(err.Error(), "install the version") {
			t.Errorf("a node that does not know the cluster's level: %v", err)
		}
	})
}

// TestSimNodesWaitForTheClusterThatTheyJoin.
func TestSimNodesWaitForTheClusterThatTheyJoin(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 1)
		early := newSimNode(t, "n4")
		early.join = []string{"n2"}
		c.nodes["n4"] = early
		joined := make(chan error, 1)
		go func() { joined <- c.start("n4") }()
		time.Sleep(10 * time.Second)
		synctest.Wait()
		c.form()
		if err := <-joined; err != nil {
			t.Errorf("n4, which was there first, does not join: %v", err)
		}
	})
}

// TestSimRemovedNodesDisturbNobody: a node is given up while it is cut off. When it is back, it ends, and no group votes.
func TestSimRemovedNodesDisturbNobody(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		c.join("n4")
		c.settle("spread over n4", func(m placement.Map) bool { return len(m.Replicas("n4")) > 0 })
		c.fabric.Isolate("n3")
		time.Sleep(3 * time.Second)
		c.setNode("n3", "lost")
		c.settle("off n3", func(m placement.Map) bool { return len(m.Replicas("n3")) == 0 && !slices.Contains(m.Voters(), "n3") })
		time.Sleep(10 * time.Second) // for preferred leaders
		before := c.terms("n1")
		c.fabric.HealAll()
		select {
		case err := <-c.nodes["n3"].node.Failed():
			if !strings.Contains(err.Error(), "removed from the cluster") {
				t.Errorf("n3 ends with %v", err)
			}
		case <-time.After(time.Minute):
			t.Error("a node that was given up goes on")
		}
		time.Sleep(10 * time.Second)
		if now := c.terms("n1"); !maps.Equal(now, before) {
			t.Errorf("the terms are %v, were %v", now, before)
		}
	})
}

// TestSimDrainsCanBeTakenBack, repeated, and made of two nodes at once, also if one of these is dead. None is begun that cannot end.
func TestSimDrainsCanBeTakenBack(t *testing.T) {
	short.Skip(t)
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		c.join("n4")
		c.join("n5")
		c.settle("spread", func(m placement.Map) bool { return len(m.Replicas("n4"))+len(m.Replicas("n5")) > 0 })
		stop := c.writing()
		for range 2 {
			c.setNode("n2", "leaving")
			time.Sleep(200 * time.Millisecond)
		}
		c.setNode("n2", "member")
		c.settle("as before", func(m placement.Map) bool { return len(m.Replicas("n2")) > 0 })
		c.setNode("n2", "leaving")
		c.setNode("n3", "leaving")
		c.halt("n3")
		empty := func(m placement.Map) bool { return len(m.Replicas("n2"))+len(m.Replicas("n3")) == 0 }
		c.settle("off n2 and n3", empty)
		c.restart("n3")
		c.settle("still off n3", empty)
		if _, err := c.try(op.SetNode{Node: "n4", State: "leaving"}, op.Local); err == nil || !strings.Contains(err.Error(), "no other node can take its replicas") {
			t.Errorf("one of three nodes that are left leaves: %v", err)
		}
		stop()
	})
}

// TestSimNoMajorityIsGivenUp: a node is not lost while the groups need it.
func TestSimNoMajorityIsGivenUp(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		c.halt("n2")
		time.Sleep(time.Second)
		if _, err := c.try(op.SetNode{Node: "n3", State: "lost"}, op.Local); err == nil || !strings.Contains(err.Error(), "has no majority without it; start the other nodes again") {
			t.Errorf("n3 is declared lost while n2 is down: %v", err)
		}
		c.setNode("n2", "lost")
	})
}
