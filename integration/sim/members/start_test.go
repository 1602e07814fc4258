package members

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
)

// These tests run real nodes through the kinds of start that TestEveryStart of package formation lists in full.

func TestSimEmptiedFirstNodeWaitsForSilentNodes(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		c.Tune = func(cfg *shard.Config) {
			cfg.Join = []string{"n1", "n2", "n3"}
			cfg.Init = nil
			if cfg.ID == "n1" {
				cfg.Init = c.Init[:1]
			}
		}
		c.Form()
		time.Sleep(30 * time.Second)
		c.WriteKeys(5)
		wipeNodes(c, "n1")
		c.Fabric.Isolate("n1")
		started := c.StartLater("n1")
		time.Sleep(30 * time.Second)
		if err := c.Nodes["n1"].Running().Starting(); err == nil || !strings.Contains(err.Error(), "n2 does not answer") {
			t.Errorf("got %v, want it to wait for n2", err)
		}
		c.Fabric.HealAll()
		if err := <-started; err != nil {
			t.Fatal(err)
		}
		c.AwaitWhole()
		c.CheckKeys(5)
	})
}

func (c *diskCluster) each(id, pattern string, change func(path string) error) {
	paths, _ := filepath.Glob(c.path(id, pattern))
	for _, path := range paths {
		c.check(change(path))
	}
}

// TestSimNodeThatLostFilesMakesNoMajority with a node that was away, although no running node has seen it store anything.
func TestSimNodeThatLostFilesMakesNoMajority(t *testing.T) {
	for _, lost := range []string{"cluster-map groups log", "cluster-map groups/1.1*", "groups/1.1*", "groups/*"} {
		t.Run(lost, func(t *testing.T) {
			simulateDisks(t, "", []string{"n3"}, func(t *testing.T, c *diskCluster) {
				c.down("n2")
				time.Sleep(2 * time.Second)
				c.WriteKeys(50)
				c.down("n1", "n3")
				for pattern := range strings.FieldsSeq(lost) {
					c.each("n3", pattern, os.RemoveAll)
				}
				c.up("n2")
				c.mount("n3")
				started := c.StartLater("n3")
				time.Sleep(20 * time.Second)
				if res, err := c.Try(op.Get{Key: []byte("k49")}, op.Linearizable); err == nil {
					t.Errorf("n2 and n3 answer %q", res.Value)
				}
				c.up("n1")
				c.check(<-started)
				c.wantRenewed("n3", 50)
			})
		})
	}
}

// supervise starts a node again if it asks for that within half a minute, as the program does.
func (c *diskCluster) supervise(id string) (restarted bool) {
	select {
	case err := <-c.Nodes[id].Running().Failed():
		if !errors.Is(err, shard.ErrRestart) {
			c.T.Fatal(err)
		}
		c.down(id)
		c.up(id)
		return true
	case <-time.After(30 * time.Second):
		return false
	}
}

func TestSimMixedFilesAndLateAnswers(t *testing.T) {
	for seed := range uint64(24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulateDisks(t, "", []string{"n3"}, func(t *testing.T, c *diskCluster) {
				dice := rand.New(rand.NewPCG(seed, 0))
				c.backUp("n3")
				c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}, op.Local)
				c.WriteKeys(50)
				time.Sleep(time.Second)
				c.down("n3")
				for _, name := range []string{"identity.json", "cluster-map", "log", "groups/0.1", "groups/1.1"} {
					switch dice.IntN(9) {
					case 0:
						c.each("n3", name+"*", os.RemoveAll)
					case 1, 2:
						c.check(os.RemoveAll(c.path("n3", name)), os.Rename(c.path("n3.copy", name), c.path("n3", name)))
					case 3:
						inside := map[byte]string{'l': "/*.seg", 'g': "/stable.db"}[name[0]]
						c.each("n3", name+inside, func(path string) error { return os.Truncate(path, 30) })
					}
				}
				for _, other := range []string{"n1", "n2"} {
					if dice.IntN(2) == 0 {
						c.Fabric.Cut("n3", other)
					}
				}
				c.mount("n3")
				started := c.StartLater("n3")
				time.Sleep(10 * time.Second)
				c.Fabric.HealAll()
				c.check(<-started)
				c.supervise("n3")
				c.AwaitWhole()
				c.CheckDigests()
				c.down("n1")
				c.CheckKeys(50)
			})
		})
	}
}

func TestSimReplacedCopyRejoinsWhenAnswersComeLate(t *testing.T) {
	simulateDisks(t, "", []string{"n3"}, func(t *testing.T, c *diskCluster) {
		restore := c.backUp("n3")
		c.down("n3")
		c.check(os.RemoveAll(c.path("n3")))
		c.up("n3")
		c.AwaitWhole()
		c.Fabric.Isolate("n3")
		restore()
		c.Fabric.HealAll()
		if !c.supervise("n3") {
			t.Fatal("the old copy keeps running")
		}
		c.wantRenewed("n3", 40)
	})
}

// TestSimLateWitnessStopsAnOldCopy: n1 cannot reach n3, so it cannot send it the entries either.
func TestSimLateWitnessStopsAnOldCopy(t *testing.T) {
	simulateDisks(t, "", []string{"n3"}, func(t *testing.T, c *diskCluster) {
		restore := c.backUp("n3")
		c.Do(clusterop.Transfer{Group: 1, To: "n1"}, op.Local)
		c.WriteKeys(50)
		time.Sleep(time.Second)
		c.Fabric.Isolate("n3")
		restore()
		time.Sleep(5 * time.Second)
		c.Fabric.Heal("n1", "n3")
		c.Fabric.Refuse("n1", "n3")
		c.supervise("n3")
		c.Fabric.HealAll()
		c.wantRenewed("n3", 50)
	})
}

func TestSimMovedNodesFindEachOther(t *testing.T) {
	elsewhere := func(i int) string { return fmt.Sprint("new-", i+1) }
	for name, test := range map[string]struct {
		nodes, staying int
		address        func(i int) string
		join           []string // nil: --init has the new addresses
	}{
		"two of three, with their old flags": {3, 1, elsewhere, []string{"n1"}},
		"all three":                          {3, 0, elsewhere, nil},
		"to each other's addresses":          {3, 0, func(i int) string { return fmt.Sprint("n", (i+1)%3+1) }, []string{}},
		"twelve, which know only the last":   {12, 0, elsewhere, []string{"new-12"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := simcluster.New(t, test.nodes, 4)
				c.WriteKeys(20)
				time.Sleep(2 * time.Second)
				c.Stop()
				c.Init = slices.Clone(c.Init)
				for i := test.staying; i < test.nodes; i++ {
					c.Init[i].Peer = test.address(i)
				}
				for _, m := range c.Init {
					c.Nodes[m.ID].Address = m.Peer
					c.Nodes[m.ID].Join = test.join
					c.Restart(m.ID)
				}
				time.Sleep(15 * time.Second)
				for _, m := range c.Init {
					if listed, _ := c.Nodes[m.ID].Node.Map().Node(m.ID); listed.Peer != m.Peer || listed.Joined != 0 {
						t.Errorf("the map has %+v, want the founder at %s", listed, m.Peer)
					}
				}
				c.AwaitWhole()
				c.CheckKeys(20)
			})
		})
	}
}

func TestSimCopyOfARunningNodeNeverVotes(t *testing.T) {
	for name, cut := range map[string][]string{"it reaches all": nil, "only the original": {"n1", "n2"}, "only another member": {"n1", "n3"}} {
		t.Run(name, func(t *testing.T) {
			simulateDisks(t, "", []string{"n3"}, func(t *testing.T, c *diskCluster) {
				c.backUp("n3")
				c.Nodes["n3.copy"] = simcluster.NewNode(t, "n3")
				c.mount("n3.copy")
				defer c.down("n3.copy")
				for _, other := range cut {
					c.Fabric.Cut("n3.copy", other)
				}
				before := c.ClusterMap().Epoch
				if err := c.Start("n3.copy"); err == nil || !strings.Contains(err.Error(), "another process has the identity of n3") {
					t.Errorf("the copy starts with %v", err)
				}
				if c.supervise("n3") || c.ClusterMap().Epoch != before {
					t.Error("the copy has disturbed the cluster")
				}
			})
		})
	}
}

func TestSimOriginalYieldsToTheCopyThatReplacedIt(t *testing.T) {
	simulateDisks(t, "", []string{"n3"}, func(t *testing.T, c *diskCluster) {
		c.Fabric.Isolate("n3")
		c.Fabric.Cut("n3", "n3.copy")
		time.Sleep(5 * time.Second)
		c.check(os.CopyFS(c.path("n3.copy"), os.DirFS(c.path("n3"))))
		c.Nodes["n3.copy"] = simcluster.NewNode(t, "n3")
		c.mount("n3.copy")
		c.Restart("n3.copy")
		time.Sleep(5 * time.Second)
		c.WriteKeys(50)
		c.down("n3.copy")
		delete(c.Nodes, "n3.copy")
		c.Fabric.HealAll()
		if !c.supervise("n3") {
			t.Fatal("the original keeps running without what the copy has acknowledged")
		}
		c.wantRenewed("n3", 50)
	})
}
