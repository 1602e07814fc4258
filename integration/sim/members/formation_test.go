package members

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
)

func TestSimClustersOfEverySizeServeAndFailOver(t *testing.T) {
	for _, n := range []int{1, 2, 3, 5, 7} {
		t.Run(fmt.Sprintf("%d nodes", n), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := simcluster.New(t, n, 4)
				c.WriteKeys(50)
				c.CheckKeys(50)
				if n < 3 {
					return
				}
				c.Halt("n1") // a meta voter
				c.CheckKeys(50)
				c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}, op.Local)
				c.Restart("n1")
				time.Sleep(5 * time.Second)
				for _, m := range c.Init {
					if got := c.Nodes[m.ID].Node.Map().Settings.MaxBytes; got != 9<<20 {
						t.Errorf("%s knows max-bytes %d, want %d", m.ID, got, 9<<20)
					}
				}
			})
		})
	}
}

func TestSimFormationWaitsForTheLastMember(t *testing.T) {
	simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
		one, two := c.StartLater("n1"), c.StartLater("n2")
		time.Sleep(30 * time.Second)
		for _, id := range []string{"n1", "n2"} {
			if cluster := c.Nodes[id].Store.Identity().Cluster; cluster != "" {
				t.Fatalf("%s formed cluster %s without n3", id, cluster)
			}
		}
		for _, started := range []<-chan error{c.StartLater("n3"), one, two} {
			if err := <-started; err != nil {
				t.Fatal(err)
			}
		}
		c.WaitReady()
	})
}

func TestSimMemberThatMissedTheEndOfFormationJoins(t *testing.T) {
	for name, lost := range map[string]bool{"all others are there": false, "another is gone for good": true} {
		t.Run(name, func(t *testing.T) {
			simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
				c.Nodes["n3"].Wrap = func(s shard.Store) shard.Store { return formless{s} }
				one, two, three := c.StartLater("n1"), c.StartLater("n2"), c.StartLater("n3")
				if err := <-three; !errors.Is(err, errFormless) {
					t.Fatalf("n3 started with a disk that keeps nothing: %v", err)
				}
				if err := errors.Join(<-one, <-two); err != nil {
					t.Fatal(err)
				}
				c.Halt("n3")
				c.Nodes["n3"].Wrap = nil
				if lost {
					c.Halt("n2")
				}
				c.Restart("n3")
				c.WaitReady()
				if a, b := c.Nodes["n1"].Store.Identity().Cluster, c.Nodes["n3"].Store.Identity().Cluster; a != b {
					t.Errorf("n1 is in cluster %s, n3 in %s", a, b)
				}
			})
		})
	}
}

var errFormless = errors.New("nothing is kept")

// formless is a data directory that cannot remember a cluster.
type formless struct{ shard.Store }

func (formless) Form(string, map[string]string) error { return errFormless }

func TestSimFormationRefusesAnotherSet(t *testing.T) {
	wants := func(t *testing.T, err error, part string) {
		t.Helper()
		if !errors.Is(err, shard.ErrFormation) || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want a formation error with %q", err, part)
		}
	}
	t.Run("while forming", func(t *testing.T) {
		simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
			c.Nodes["n2"].Init = c.Init[:2]
			one, two := c.StartLater("n1"), c.StartLater("n2")
			wants(t, <-one, "must be the same everywhere")
			wants(t, <-two, "must be the same everywhere")
		})
	})
	t.Run("after the others formed", func(t *testing.T) {
		simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
			c.Nodes["n3"].Wrap = func(s shard.Store) shard.Store { return formless{s} }
			startAndIgnore(c, "n1", "n2", "n3")
			c.Halt("n3")
			c.Nodes["n3"].Wrap, c.Nodes["n3"].Init = nil, c.Init[1:]
			wants(t, c.Start("n3"), "must be the same everywhere")
			if cluster := c.Nodes["n3"].Store.Identity().Cluster; cluster != "" {
				t.Errorf("n3 is in cluster %s", cluster)
			}
		})
	})
	t.Run("a node that is no member", func(t *testing.T) {
		simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
			c.Form()
			c.Nodes["n4"] = simcluster.NewNode(t, "n4")
			c.Nodes["n4"].Init = append([]shard.Member{{ID: "n4", Peer: "n4"}}, c.Init...)
			wants(t, c.Start("n4"), "is no member")
		})
	})
}

// startAndIgnore starts nodes at once and does not ask whether they could.
func startAndIgnore(c *simcluster.Cluster, ids ...string) {
	var started []<-chan error
	for _, id := range ids {
		started = append(started, c.StartLater(id))
	}
	for _, s := range started {
		<-s
	}
}

// TestSimMemberOfAnotherClusterIsRefused: it comes with a formed directory, so it does
// not ask to join; but nobody takes it for the member whose name and address it has.
func TestSimMemberOfAnotherClusterIsRefused(t *testing.T) {
	simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
		c.Form()
		c.WriteKeys(10)
		c.Halt("n3")
		stranger := simcluster.NewNode(t, "n3")
		if err := stranger.Store.Form("another", map[string]string{"n3": stranger.Store.Identity().Incarnation}); err != nil {
			t.Fatal(err)
		}
		stranger.Init = c.Init[2:]
		c.Nodes["n3"] = stranger
		c.Restart("n3")
		time.Sleep(30 * time.Second)
		if got := stranger.Node.Map(); got.Cluster == c.Nodes["n1"].Store.Identity().Cluster {
			t.Error("a node of another cluster was given this cluster's map")
		}
		c.Halt("n3")
		c.CheckKeys(10)
	})
}

func TestSimAllNodesRestartWithWhatTheyKept(t *testing.T) {
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		c.WriteKeys(200)
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}, op.Local)
		time.Sleep(3 * time.Second)
		before := c.ClusterMap()
		for range 2 {
			for _, m := range c.Init {
				c.Halt(m.ID)
			}
			for _, m := range c.Init {
				c.Restart(m.ID)
			}
			c.WaitReady()
			c.CheckKeys(200)
			c.CheckDigests()
		}
		if after := c.ClusterMap(); after.Cluster != before.Cluster || after.Settings != before.Settings || after.Epoch < before.Epoch {
			t.Errorf("the map was epoch %d of %s with %+v, is epoch %d of %s with %+v",
				before.Epoch, before.Cluster, before.Settings, after.Epoch, after.Cluster, after.Settings)
		}
	})
}

// TestSimNewGroupsElectAtOnce: no heartbeats can be missed where nobody has led yet, or where
// nobody else can.
func TestSimNewGroupsElectAtOnce(t *testing.T) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d nodes", n), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				began := time.Now()
				c := simcluster.New(t, n, 4)
				if n == 1 {
					c.Halt("n1")
					c.Restart("n1")
					c.WaitReady()
				}
				if took := time.Since(began); took >= 500*time.Millisecond {
					t.Errorf("it takes requests after %v, want less than a heartbeat's timeout", took)
				}
			})
		})
	}
}
