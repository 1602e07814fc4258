package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard"
)

// health returns the cluster's health as the command line finds it at a node.
func (c *simCluster) health(id string) shard.Health {
	c.t.Helper()
	var answers []op.NodeStatus
	if err := op.DecodeDetail(c.at(id, op.Status{All: true}, op.Local).Detail, &answers); err != nil {
		c.t.Fatal(err)
	}
	return shard.Diagnose(c.nodes[id].node.Map(), answers)
}

// hasThreeCopies reports whether all groups, with the meta group, have three voters with their data.
func (c *simCluster) hasThreeCopies() bool {
	m, led := c.clusterMap(), 0
	for id := range c.nodes {
		for _, r := range c.nodes[id].node.Status().Replicas {
			if r.Voters >= 3 {
				led++
			}
		}
	}
	return led == len(m.Groups)+1 && len(m.Lost()) == 0
}

// awaitAllWell waits until the cluster is healthy, all nodes are ready and each may stop. None of that may come before all copies.
func (c *simCluster) awaitAllWell() {
	c.t.Helper()
	for range 600 {
		healthy, ready, may := c.health("n1").State() == shard.Healthy, true, true
		for _, s := range c.nodes {
			ready, may = ready && s.node.Ready() == nil, may && s.node.MayStop(c.t.Context()) == nil
		}
		if (healthy || ready || may) && !c.hasThreeCopies() {
			c.t.Fatalf("copies are missing, but healthy: %v, all ready: %v, all may stop: %v", healthy, ready, may)
		}
		if healthy && ready && may {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("after a minute: %s", c.health("n1"))
}

func TestSimAReplacementIsNotReadyBeforeItsCopies(t *testing.T) {
	for _, groups := range []int{1, 4} {
		t.Run(fmt.Sprint(groups, " groups"), func(t *testing.T) {
			simulate(t, groups, func(t *testing.T, c *simCluster) {
				c.awaitAllWell()
				c.halt("n2")
				time.Sleep(3 * time.Second)
				n1 := c.nodes["n1"].node
				if err := n1.Ready(); err != nil || !strings.Contains(n1.Shortage(), "n2 does not answer") {
					t.Errorf("while n2 is down, n1 says %v and %q; want it ready, with a warning", err, n1.Shortage())
				}
				if err := n1.MayStop(t.Context()); err == nil {
					t.Error("n1 may stop while n2 is down")
				}
				c.setNode("n2", "lost")
				c.join("n2")
				c.awaitAllWell()
			})
		})
	}
}

// TestSimOneCopyIsNotHealthy. Nodes that start one after the other, each when the last one is ready, still get the cluster there.
func TestSimOneCopyIsNotHealthy(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		time.Sleep(time.Second)
		written := time.Now()
		c.stop()
		time.Sleep(time.Hour)
		r, commit, err := shard.Recover(c.nodes["n1"].store, "n1", nil)
		if err == nil {
			err = commit()
		}
		if err != nil {
			t.Fatal(err)
		}
		if i := slices.IndexFunc(r.Revived, func(g shard.Revived) bool { return written.Sub(g.Until).Abs() > time.Minute }); i >= 0 {
			t.Errorf("%+v, want about %v", r.Revived[i], written)
		}
		delete(c.nodes, "n2")
		delete(c.nodes, "n3")
		c.init = c.init[:1]
		c.restart("n1")
		for _, next := range []string{"n2", "n3"} {
			time.Sleep(15 * time.Second)
			if h := c.health("n1"); h.State() != shard.Degraded || !strings.Contains(h.String(), "too few replicas") {
				t.Errorf("before %s has joined: %s", next, h)
			}
			for id, s := range c.nodes {
				if err := s.node.Ready(); err != nil || !strings.Contains(s.node.Shortage(), "too few replicas") {
					t.Errorf("before %s has joined, %s says %v and %q; want it ready, with a warning", next, id, err, s.node.Shortage())
				}
			}
			if err := c.nodes["n1"].node.MayStop(t.Context()); err == nil {
				t.Error("the only copy may stop")
			}
			c.join(next)
		}
		c.awaitAllWell()
	})
}

// TestSimARestartedReplicaTellsItsLastEntry: without a leader it applies nothing of its log. A person chooses by what it has.
func TestSimARestartedReplicaTellsItsLastEntry(t *testing.T) {
	for name, compacts := range map[string]bool{"log": false, "snapshot": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, c *simCluster) {
				time.Sleep(10 * time.Second)
				index, written := c.do(op.Set{Key: []byte("k")}, op.Local).Index, time.Now()
				time.Sleep(time.Second)
				if compacts {
					c.nodes["n1"].node.Compact()
					time.Sleep(time.Second)
				}
				c.stop()
				c.restart("n1")
				time.Sleep(5 * time.Second)
				last := c.replicaStatus("n1", 1).Last
				if last.Index < index || last.Term == 0 || written.Sub(time.UnixMilli(last.Time)).Abs() > 2*time.Second {
					t.Errorf("%+v, want entry %d of %v", last, index, written.UnixMilli())
				}
			})
		})
	}
}

// TestSimANodeThatReturnsIsNotReadyWhileItCatchesUp: its slow disk takes the entries that it has missed one batch at a time.
func TestSimANodeThatReturnsIsNotReadyWhileItCatchesUp(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		away := c.nodes["n3"]
		c.halt(away.id)
		var written uint64
		for range 600 {
			written = c.do(op.Set{Key: []byte("k")}, op.Local).Index
		}
		slow := func(string) error { time.Sleep(300 * time.Millisecond); return nil }
		away.fault.Store(&slow)
		c.restart(away.id)
		for start := time.Now(); away.node.Ready() != nil; time.Sleep(50 * time.Millisecond) {
			if time.Since(start) > time.Minute {
				t.Fatal(away.node.Ready())
			}
		}
		if applied := c.replicaStatus(away.id, 1).Applied; applied < written {
			t.Errorf("it is ready at entry %d of %d", applied, written)
		}
	})
}

// TestSimReadinessWithReplicasInQuarantine: a node waits for a replacement, but not for one that cannot come.
func TestSimReadinessWithReplicasInQuarantine(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		quarantine := func(ids ...string) {
			for _, id := range ids {
				c.halt(id)
				if err := c.nodes[id].store.Quarantine(2, "for this test"); err != nil {
					t.Fatal(err)
				}
			}
			for _, id := range ids {
				c.restart(id)
			}
		}
		quarantine("n2")
		for start := time.Now(); c.nodes["n2"].node.Ready() != nil; time.Sleep(50 * time.Millisecond) {
			if time.Since(start) > 5*time.Minute {
				t.Fatal(c.nodes["n2"].node.Ready())
			}
		}
		if role := c.replicaStatus("n2", 2).Role; role == "quarantined" {
			t.Error("n2 is ready before its replica is replaced")
		}

		time.Sleep(time.Minute)
		quarantine("n1", "n2", "n3")
		time.Sleep(time.Minute)
		for id, s := range c.nodes {
			if err, warning := s.node.Ready(), s.node.Shortage(); err != nil || !strings.Contains(warning, "quarantine") {
				t.Errorf("%s: %v, with the warning %q; want it ready for group 1, with a warning", id, err, warning)
			}
		}
	})
}

func TestSimOnlyAShutdownOfAllNodesEndsTheWaitToStop(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		c.awaitAllWell()
		c.halt("n2")
		time.Sleep(3 * time.Second)
		stopWithinAMinute := func(ids ...string) (stopped int) {
			running := map[string]*shard.Node{}
			for _, id := range ids {
				running[id] = c.nodes[id].node
			}
			for end := time.Now().Add(time.Minute); len(running) > 0 && time.Now().Before(end); time.Sleep(time.Second) {
				for id, node := range running {
					if node.MayStopAsTold(t.Context()) == nil {
						c.halt(id)
						delete(running, id)
					}
				}
			}
			return len(ids) - len(running)
		}
		if stopWithinAMinute("n3") != 0 {
			t.Fatal("n3 has stopped, although n1 needs it")
		}
		if got := stopWithinAMinute("n1", "n3"); got != 2 {
			t.Errorf("%d nodes have stopped, want both", got)
		}
	})
}
