package members

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
)

// wipeNodes stops nodes, and empties their disks.
func wipeNodes(c *simcluster.Cluster, ids ...string) {
	for _, id := range ids {
		c.Halt(id)
		c.Nodes[id].Wipe(c.T)
	}
}

// wantWaiting starts nodes, and wants them to be outside any cluster after a minute, for a reason.
func wantWaiting(c *simcluster.Cluster, reason string, ids ...string) {
	c.T.Helper()
	var starts []<-chan error
	for _, id := range ids {
		starts = append(starts, c.StartLater(id))
		time.Sleep(5 * time.Second)
	}
	time.Sleep(20 * time.Second)
	for _, id := range ids {
		if err := c.Nodes[id].Running().Ready(); err == nil || !strings.Contains(err.Error(), reason) {
			c.T.Errorf("%s says %v, want %q", id, err, reason)
		}
	}
	for i, started := range starts {
		if err := <-started; err == nil {
			c.T.Errorf("%s has become a member of a cluster", ids[i])
		}
	}
}

func TestSimWipedNodesRejoin(t *testing.T) {
	for name, test := range map[string]struct {
		nodes   int
		wiped   []string
		prepare func(c *simcluster.Cluster, id string)
	}{
		"each node in turn": {3, []string{"n1", "n2", "n3", "n1"}, nil},
		"of twelve":         {12, []string{"n1", "n9"}, nil},
		"with --join":       {3, []string{"n3"}, func(c *simcluster.Cluster, id string) { c.Nodes[id].Join = []string{"n1"} }},
		"with both flags": {3, []string{"n3"}, func(c *simcluster.Cluster, _ string) {
			c.Tune = func(cfg *shard.Config) { cfg.Join = []string{"n1", "n2", "n3"} }
		}},
		"after the other founders were replaced at their addresses": {3, []string{"n3"}, func(c *simcluster.Cluster, _ string) {
			c.Tune = func(cfg *shard.Config) {
				cfg.Init = []shard.Member{{ID: "old1", Peer: "n1"}, {ID: "old2", Peer: "n2"}, {ID: "n3", Peer: "n3"}}
			}
		}},
		"after cluster replace": {3, []string{"n3"}, func(c *simcluster.Cluster, id string) { c.SetNode(id, "lost") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := simcluster.New(t, test.nodes, 1+test.nodes/4)
				c.WriteKeys(20)
				for _, id := range test.wiped {
					before := c.ClusterMap().Epoch
					wipeNodes(c, id)
					time.Sleep(2 * time.Second)
					if test.prepare != nil {
						test.prepare(c, id)
					}
					c.Restart(id)
					c.AwaitWhole()
					stored, _ := c.Nodes[id].Store.Stored()
					for _, replica := range stored {
						if replica.Generation <= before {
							t.Errorf("%s has replica %s, which is from before its loss", id, replica)
						}
					}
				}
				c.CheckKeys(20)
			})
		})
	}
}

// TestSimWipedNodeDoesNotVote: with its vote, n3 would lead without the writes.
func TestSimWipedNodeDoesNotVote(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Second)
		c.Halt("n3")
		time.Sleep(2 * time.Second)
		c.WriteKeys(20)
		c.Halt("n1")
		wipeNodes(c, "n2")
		c.Restart("n3")
		started := c.StartLater("n2")
		time.Sleep(20 * time.Second)
		if res, err := c.Try(op.Get{Key: []byte("k1")}, op.Linearizable); err == nil {
			t.Fatalf("a wiped node has made a majority, which answers %q", res.Value)
		}
		c.Restart("n1")
		if err := <-started; err != nil {
			t.Fatal(err)
		}
		c.AwaitWhole()
		c.CheckKeys(20)
	})
}

func TestSimWipedNodesWaitForAMajority(t *testing.T) {
	t.Run("two of three", func(t *testing.T) {
		simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
			c.WriteKeys(5)
			time.Sleep(time.Second)
			wipeNodes(c, "n2", "n3")
			wantWaiting(c, "ringraft recover", "n2", "n3")
			if keys := c.ReplicaStatus("n1", 1).Keys; keys != 5 {
				t.Errorf("the survivor has %d keys, want 5", keys)
			}
			if status := c.Nodes["n1"].Node.Health().String(); !strings.Contains(status, "ringraft recover") {
				t.Errorf("the status names no remedy: %s", status)
			}
		})
	})
	t.Run("two, beside a damaged one", func(t *testing.T) {
		simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
			time.Sleep(time.Second)
			wipeNodes(c, "n2", "n3")
			c.Halt("n1")
			c.FlipBit("n1", 0)
			wantWaiting(c, "waits to join", "n1", "n2", "n3")
			if stored, _ := c.Nodes["n1"].Store.Stored(); len(stored) != 2 {
				t.Errorf("the damaged node has the replicas %v, want both", stored)
			}
		})
	})
	t.Run("all founders of a grown cluster", func(t *testing.T) {
		simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
			c.Join("n4")
			time.Sleep(5 * time.Second)
			wipeNodes(c, "n1", "n2", "n3")
			wantWaiting(c, "n4 has this node in its cluster", "n1", "n2", "n3")
		})
	})
	t.Run("the only replica", func(t *testing.T) {
		simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
			c.Tune = func(cfg *shard.Config) { cfg.Replicas = 1 }
			c.Form()
			host := c.Leader(1)
			c.Halt(host)
			c.FlipBit(host, 0)
			wantWaiting(c, "group 1 has no sound majority", host)
			if stored, _ := c.Nodes[host].Store.Stored(); len(stored) != 2 {
				t.Errorf("it has the replicas %v, want both", stored)
			}
		})
	})
}

// TestSimWipedFounderFindsItsGrownCluster: its --init names only itself.
func TestSimWipedFounderFindsItsGrownCluster(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 1, 1)
		c.WriteKeys(5)
		c.Join("n2")
		c.Join("n3")
		time.Sleep(30 * time.Second)
		wipeNodes(c, "n1")
		c.Tune = func(cfg *shard.Config) { cfg.Join = []string{"n1", "n2", "n3"} }
		c.Restart("n1")
		time.Sleep(30 * time.Second)
		c.CheckKeys(5)
	})
}

func TestSimTwoDamagedReplicasAreKept(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Second)
		before := c.ClusterMap().Groups[0]
		damaged := []string{"n2", "n3"}
		for _, id := range damaged {
			c.Halt(id)
			c.FlipBit(id, 1)
		}
		if err := errors.Join(c.Start("n2"), c.Start("n3")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		if after := c.ClusterMap().Groups[0]; !after.Same(before) {
			t.Errorf("the group has changed without a majority: %+v", after)
		}
		if status := fmt.Sprint(c.Nodes["n1"].Node.Health()); !strings.Contains(status, "ringraft cluster recover") {
			t.Errorf("the status names no remedy: %s", status)
		}
		c.Halt("n2")
		c.FlipBit("n2", 1) // an operator repairs it
		c.Restart("n2")
		c.AwaitWhole()
		if after := c.ClusterMap().Groups[0]; slices.Equal(after.Replicas, before.Replicas) {
			t.Errorf("the replica on n3 is not replaced: %+v", after)
		}
	})
}
