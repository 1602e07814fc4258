package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard"
)

// wipeNodes stops nodes, and empties their disks.
func (c *simCluster) wipeNodes(ids ...string) {
	for _, id := range ids {
		c.halt(id)
		c.nodes[id].wipe(c.t)
	}
}

// wantWaiting starts nodes, and wants them to be outside any cluster after a minute, for a reason.
func (c *simCluster) wantWaiting(reason string, ids ...string) {
	c.t.Helper()
	var starts []<-chan error
	for _, id := range ids {
		starts = append(starts, c.startLater(id))
		time.Sleep(5 * time.Second)
	}
	time.Sleep(20 * time.Second)
	for _, id := range ids {
		if err := c.nodes[id].running().Ready(); err == nil || !strings.Contains(err.Error(), reason) {
			c.t.Errorf("%s says %v, want %q", id, err, reason)
		}
	}
	for i, started := range starts {
		if err := <-started; err == nil {
			c.t.Errorf("%s has become a member of a cluster", ids[i])
		}
	}
}

func TestSimWipedNodesRejoin(t *testing.T) {
	for name, test := range map[string]struct {
		nodes   int
		wiped   []string
		prepare func(c *simCluster, id string)
	}{
		"each node in turn": {3, []string{"n1", "n2", "n3", "n1"}, nil},
		"of twelve":         {12, []string{"n1", "n9"}, nil},
		"with --join":       {3, []string{"n3"}, func(c *simCluster, id string) { c.nodes[id].join = []string{"n1"} }},
		"with both flags": {3, []string{"n3"}, func(c *simCluster, _ string) {
			c.tune = func(cfg *shard.Config) { cfg.Join = []string{"n1", "n2", "n3"} }
		}},
		"after the other founders were replaced at their addresses": {3, []string{"n3"}, func(c *simCluster, _ string) {
			c.tune = func(cfg *shard.Config) {
				cfg.Init = []shard.Member{{ID: "old1", Peer: "n1"}, {ID: "old2", Peer: "n2"}, {ID: "n3", Peer: "n3"}}
			}
		}},
		"after cluster replace": {3, []string{"n3"}, func(c *simCluster, id string) { c.setNode(id, "lost") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inFakeTime(t, func(t *testing.T) {
				c := newSimCluster(t, test.nodes, 1+test.nodes/4)
				c.writeKeys(20)
				for _, id := range test.wiped {
					before := c.clusterMap().Epoch
					c.wipeNodes(id)
					time.Sleep(2 * time.Second)
					if test.prepare != nil {
						test.prepare(c, id)
					}
					c.restart(id)
					c.awaitWhole()
					stored, _ := c.nodes[id].store.Stored()
					for _, replica := range stored {
						if replica.Generation <= before {
							t.Errorf("%s has replica %s, which is from before its loss", id, replica)
						}
					}
				}
				c.checkKeys(20)
			})
		})
	}
}

// TestSimWipedNodeDoesNotVote: with its vote, n3 would lead without the writes.
func TestSimWipedNodeDoesNotVote(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		time.Sleep(time.Second)
		c.halt("n3")
		time.Sleep(2 * time.Second)
		c.writeKeys(20)
		c.halt("n1")
		c.wipeNodes("n2")
		c.restart("n3")
		started := c.startLater("n2")
		time.Sleep(20 * time.Second)
		if res, err := c.try(op.Get{Key: []byte("k1")}, op.Linearizable); err == nil {
			t.Fatalf("a wiped node has made a majority, which answers %q", res.Value)
		}
		c.restart("n1")
		if err := <-started; err != nil {
			t.Fatal(err)
		}
		c.awaitWhole()
		c.checkKeys(20)
	})
}

func TestSimWipedNodesWaitForAMajority(t *testing.T) {
	t.Run("two of three", func(t *testing.T) {
		simulate(t, 1, func(t *testing.T, c *simCluster) {
			c.writeKeys(5)
			time.Sleep(time.Second)
			c.wipeNodes("n2", "n3")
			c.wantWaiting("ringraft recover", "n2", "n3")
			if keys := c.replicaStatus("n1", 1).Keys; keys != 5 {
				t.Errorf("the survivor has %d keys, want 5", keys)
			}
			if status := c.nodes["n1"].node.Health().String(); !strings.Contains(status, "ringraft recover") {
				t.Errorf("the status names no remedy: %s", status)
			}
		})
	})
	t.Run("two, beside a damaged one", func(t *testing.T) {
		simulate(t, 1, func(t *testing.T, c *simCluster) {
			time.Sleep(time.Second)
			c.wipeNodes("n2", "n3")
			c.halt("n1")
			c.flipBit("n1", 0)
			c.wantWaiting("waits to join", "n1", "n2", "n3")
			if stored, _ := c.nodes["n1"].store.Stored(); len(stored) != 2 {
				t.Errorf("the damaged node has the replicas %v, want both", stored)
			}
		})
	})
	t.Run("all founders of a grown cluster", func(t *testing.T) {
		simulate(t, 1, func(t *testing.T, c *simCluster) {
			c.join("n4")
			time.Sleep(5 * time.Second)
			c.wipeNodes("n1", "n2", "n3")
			c.wantWaiting("n4 has this node in its cluster", "n1", "n2", "n3")
		})
	})
	t.Run("the only replica", func(t *testing.T) {
		unformed(t, func(t *testing.T, c *simCluster) {
			c.tune = func(cfg *shard.Config) { cfg.Replicas = 1 }
			c.form()
			host := c.leader(1)
			c.halt(host)
			c.flipBit(host, 0)
			c.wantWaiting("group 1 has no sound majority", host)
			if stored, _ := c.nodes[host].store.Stored(); len(stored) != 2 {
				t.Errorf("it has the replicas %v, want both", stored)
			}
		})
	})
}

// TestSimWipedFounderFindsItsGrownCluster: its --init names only itself.
func TestSimWipedFounderFindsItsGrownCluster(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newSimCluster(t, 1, 1)
		c.writeKeys(5)
		c.join("n2")
		c.join("n3")
		time.Sleep(30 * time.Second)
		c.wipeNodes("n1")
		c.tune = func(cfg *shard.Config) { cfg.Join = []string{"n1", "n2", "n3"} }
		c.restart("n1")
		time.Sleep(30 * time.Second)
		c.checkKeys(5)
	})
}

func TestSimTwoDamagedReplicasAreKept(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		time.Sleep(time.Second)
		before := c.clusterMap().Groups[0]
		damaged := []string{"n2", "n3"}
		for _, id := range damaged {
			c.halt(id)
			c.flipBit(id, 1)
		}
		if err := errors.Join(c.start("n2"), c.start("n3")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		if after := c.clusterMap().Groups[0]; !after.Same(before) {
			t.Errorf("the group has changed without a majority: %+v", after)
		}
		if status := fmt.Sprint(c.nodes["n1"].node.Health()); !strings.Contains(status, "ringraft cluster recover") {
			t.Errorf("the status names no remedy: %s", status)
		}
		c.halt("n2")
		c.flipBit("n2", 1) // an operator repairs it
		c.restart("n2")
		c.awaitWhole()
		if after := c.clusterMap().Groups[0]; slices.Equal(after.Replicas, before.Replicas) {
			t.Errorf("the replica on n3 is not replaced: %+v", after)
		}
	})
}
