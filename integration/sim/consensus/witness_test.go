package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

func TestSimOrderHoldsWithAWitness(t *testing.T) {
	t.Parallel()
	simcluster.RunWitnessSeeds(t, 2, holdOrder)
}

// simulateWitness runs a scenario on two data nodes and the witness n1, which would come first by its id.
func simulateWitness(t *testing.T, scenario func(t *testing.T, c *simcluster.Cluster)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		c.Tune = func(cfg *shard.Config) {
			cfg.SnapshotAfter = simcluster.FewEntries
			cfg.SnapshotInterval = time.Second
		}
		c.Nodes[simcluster.Witness].Witness = true
		c.Form()
		c.AwaitRoles()
		scenario(t, c)
	})
}

// dataNodes returns the leader of group 1, and the other data node.
func dataNodes(c *simcluster.Cluster) (leader, follower string) {
	c.T.Helper()
	if !suite.ComesTrue(time.Minute, func() bool { return c.Leader(1) != "" }) {
		c.T.Fatal("group 1 has no leader")
	}
	if c.Leader(1) == "n2" {
		return "n2", "n3"
	}
	return "n3", "n2"
}

// restartAs restarts a node as a witness, or as a data node.
func restartAs(c *simcluster.Cluster, id string, isWitness bool) {
	c.T.Helper()
	c.Halt(id)
	c.Nodes[id].Witness = isWitness
	c.Restart(id)
}

// wakeWitnesses restarts all witnesses as data nodes.
func wakeWitnesses(c *simcluster.Cluster) {
	c.T.Helper()
	for _, m := range c.Init {
		if c.Nodes[m.ID].Witness {
			restartAs(c, m.ID, false)
			awaitNoRestore(c)
			c.Settle("warm on "+m.ID, func(placed placement.Map) bool {
				return !slices.ContainsFunc(placed.Groups, func(g placement.Group) bool { return g.IsCold(m.ID) })
			})
			c.AwaitRoles()
		}
	}
}

// awaitNoRestore waits until the cluster has given up a restore that a fault left open. No replica changes its role before that.
func awaitNoRestore(c *simcluster.Cluster) {
	c.T.Helper()
	ended := suite.ComesTrue(3*time.Minute, func() bool { return c.ClusterMap().Restoring == 0 })
	if !ended {
		c.T.Fatal("an abandoned restore does not end")
	}
}

func TestSimAWitnessWakesAfterAnAbandonedRestore(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
		c.WriteKeys(10)
		c.Do(clusterop.Restore{}, op.Local)
		c.Settle("restoring", func(m placement.Map) bool { return m.Restoring != 0 })
		checkColdFiles(c)
	})
}

// checkColdFiles wants the files of witnesses to give the state of the others.
func checkColdFiles(c *simcluster.Cluster) {
	c.T.Helper()
	wakeWitnesses(c)
	c.CheckDigests()
}

// storedReplica returns the log and the newest snapshot of a stopped node's first replica of group 1.
func storedReplica(c *simcluster.Cluster, id string) (entries uint64, snapshot raft.SnapshotMeta) {
	c.T.Helper()
	replica, err := c.Nodes[id].Store.OpenReplica(1, 1)
	if err != nil {
		c.T.Fatal(err)
	}
	defer replica.Close()
	first, _ := replica.Logs.FirstIndex() // these never fail in memory
	last, _ := replica.Logs.LastIndex()
	if metas, _ := replica.Snapshots.List(); len(metas) > 0 {
		snapshot = *metas[0]
	}
	return last - first + 1, snapshot
}

func TestSimAWitnessHoldsNoRecordsAndShortensItsLog(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
		c.WriteKeys(100)
		c.FillLog("filler", 8*simcluster.FewEntries)
		leader, _ := dataNodes(c)
		got, want := c.ReplicaStatus(simcluster.Witness, 1), c.ReplicaStatus(leader, 1)
		if !got.Cold || got.Keys != 0 || got.Applied != 0 || got.Stored != want.Applied || got.SnapshotBytes == 0 {
			t.Errorf("the witness has %+v, want a cold replica at index %d", got, want.Applied)
		}
		if c.Leader(0) == simcluster.Witness || c.Nodes[simcluster.Witness].Node.Ready() != nil {
			t.Errorf("%s leads the meta group, and the witness says %v", c.Leader(0), c.Nodes[simcluster.Witness].Node.Ready())
		}
		if value, err := c.From(simcluster.Witness).Get(t.Context(), "k7"); err != nil || string(value.Bytes) != "7" {
			t.Errorf("a client of the witness reads %q, %v", value.Bytes, err)
		}
		if res := c.At(leader, clusterop.Transfer{Group: 1, To: simcluster.Witness}, op.Local); !errors.Is(res.Err, op.ErrRefused) {
			t.Errorf("a transfer to the witness: %v, want a refusal", res.Err)
		}
		c.Halt(simcluster.Witness)
		if entries, _ := storedReplica(c, simcluster.Witness); entries > 3*simcluster.FewEntries {
			t.Errorf("the witness keeps %d entries, want at most %d", entries, 3*simcluster.FewEntries)
		}
		c.Restart(simcluster.Witness)
		checkColdFiles(c)
	})
}

func TestSimAWitnessPassesOnWhatOnlyItHas(t *testing.T) {
	for name, writes := range map[string]int{"the newest entry": 1, "a snapshot": 8 * simcluster.FewEntries} {
		t.Run(name, func(t *testing.T) {
			simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
				leader, follower := dataNodes(c)
				c.Halt(follower)
				c.WriteKeys(writes)
				time.Sleep(time.Minute)
				c.Halt(leader)
				c.Halt(simcluster.Witness)
				if entries, _ := storedReplica(c, simcluster.Witness); writes > 1 && entries >= uint64(writes) {
					t.Fatalf("the witness has all %d entries, so it sends no snapshot", entries)
				}
				c.Restart(simcluster.Witness)
				c.Restart(follower)
				c.CheckKeys(writes)
				c.Do(op.Set{Key: []byte("later"), Value: []byte("1")}, op.Local)
				if !suite.ComesTrue(time.Minute, func() bool { return c.Leader(0) == follower }) {
					t.Errorf("%s leads the meta group, want %s", c.Leader(0), follower)
				}
				c.Restart(leader)
				checkColdFiles(c)
			})
		})
	}
}

// glitchingStore flips a bit of a value while its log is read, as long as the glitch lasts.
type glitchingStore struct {
	*storage.Memory
	lasts *atomic.Bool
}

func (s glitchingStore) OpenReplica(group, generation uint64) (*storage.Replica, error) {
	r, err := s.Memory.OpenReplica(group, generation)
	if err == nil {
		r.Logs = glitchingLogs{tamperingLogs{r.Logs}, s.lasts}
	}
	return r, err
}

type glitchingLogs struct {
	tamperingLogs
	lasts *atomic.Bool
}

func (l glitchingLogs) GetLog(index uint64, out *raft.Log) error {
	if l.lasts.Load() {
		return l.tamperingLogs.GetLog(index, out)
	}
	return l.LogStore.GetLog(index, out)
}

// TestSimAReplayFindsTheWrongOfTwoStates plants a wrong record, and asks both data nodes for a snapshot before they notice it.
func TestSimAReplayFindsTheWrongOfTwoStates(t *testing.T) {
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
				good, bad := dataNodes(c)
				var glitch atomic.Bool
				c.Halt(bad)
				c.Nodes[bad].Wrap = func(shard.Store) shard.Store { return glitchingStore{c.Nodes[bad].Store, &glitch} }
				c.Restart(bad)
				c.FillLog("filler", 2*simcluster.FewEntries)
				key, value := []byte("k"), []byte("precious")
				glitch.Store(true)
				c.Do(op.Set{Key: key, Value: value}, op.Local)
				time.Sleep(50 * time.Millisecond)
				got := c.At(bad, op.Get{Key: key}, op.Local).Value // the follower applies the write for its reader
				glitch.Store(false)
				if len(got) == 0 || bytes.Equal(got, value) {
					t.Fatalf("%s has %q, want a wrong value", bad, got)
				}
				if role == "leader" {
					c.Do(clusterop.Transfer{Group: 1, To: bad}, op.Local)
				}
				c.Nodes[good].Node.Compact()
				c.Nodes[bad].Node.Compact()

				repaired := func() bool { return bytes.Equal(c.At(bad, op.Get{Key: key}, op.Local).Value, value) }
				if !suite.ComesTrue(time.Minute, repaired) {
					t.Fatalf("%s is not repaired: %+v", bad, c.ReplicaStatus(bad, 1))
				}
				c.AwaitWhole()
				for id, wantsNew := range map[string]bool{good: false, bad: role == "leader"} {
					if replica, _ := c.ClusterMap().Groups[0].Member(id); (replica.Generation > 1) != wantsNew {
						t.Errorf("%s has the replica of generation %d; want a new one: %v", id, replica.Generation, wantsNew)
					}
				}
				checkColdFiles(c)
			})
		})
	}
}

func TestSimAWitnessWaitsForAnAgreedSnapshot(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
		_, follower := dataNodes(c)
		c.Halt(follower)
		c.FillLog("filler", simcluster.FewEntries+simcluster.FewEntries/2)
		if got := c.ReplicaStatus(simcluster.Witness, 1).SnapshotBytes; got != 0 {
			t.Errorf("the witness has a snapshot of %d bytes that no second replica has confirmed", got)
		}
		c.Restart(follower)
		if !suite.ComesTrue(time.Minute, func() bool { return c.ReplicaStatus(simcluster.Witness, 1).SnapshotBytes > 0 }) {
			t.Error("the witness fetches no snapshot after the digests have agreed")
		}
	})
}

func TestSimAWitnessReplacesItsDamagedSnapshot(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
		c.WriteKeys(100)
		c.FillLog("filler", 2*simcluster.FewEntries)
		c.Halt(simcluster.Witness)
		c.FlipBit(simcluster.Witness, 1)
		_, damaged := storedReplica(c, simcluster.Witness)
		c.Restart(simcluster.Witness)
		if !suite.ComesTrue(time.Minute, func() bool { return c.ReplicaStatus(simcluster.Witness, 1).SnapshotDamaged }) {
			t.Fatal("the witness does not find the damage")
		}
		if !suite.ComesTrue(time.Minute, func() bool { return !c.ReplicaStatus(simcluster.Witness, 1).SnapshotDamaged }) {
			t.Fatalf("the witness keeps snapshot %s", damaged.ID)
		}
		checkColdFiles(c)
		if replica, _ := c.ClusterMap().Groups[0].Member(simcluster.Witness); replica.Generation != 1 {
			t.Error("the replica could not load its own files, and was replaced")
		}
	})
}

func TestSimAClusterIsRecoveredFromItsWitness(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
		c.FillLog("filler", 2*simcluster.FewEntries)
		c.WriteKeys(100)
		time.Sleep(time.Second)
		c.Stop()
		r, commit, err := shard.Recover(c.Nodes[simcluster.Witness].Store, simcluster.Witness, nil)
		if err != nil || len(r.Revived) != 1 || r.Revived[0].Until.IsZero() {
			t.Fatalf("%+v, %v", r.Revived, err)
		}
		if err := commit(); err != nil {
			t.Fatal(err)
		}
		delete(c.Nodes, "n2")
		delete(c.Nodes, "n3")
		c.Init = c.Init[:1]
		if err := failureOfStart(c, simcluster.Witness); !strings.Contains(fmt.Sprint(err), "without --witness") {
			t.Errorf("it starts as a witness with %v, want the advice to drop the flag", err)
		}
		c.Nodes[simcluster.Witness].Witness = false
		c.Restart(simcluster.Witness)
		c.CheckKeys(100)
	})
}

// failureOfStart returns why a node does not start, or ends soon. The node is stopped afterwards.
func failureOfStart(c *simcluster.Cluster, id string) error {
	err := c.Start(id)
	node := c.Nodes[id].Running()
	if node == nil {
		return err
	}
	defer c.Halt(id)
	select {
	case failure := <-node.Failed():
		return failure
	case <-time.After(time.Minute):
		return err
	}
}

func TestSimARunningClusterGetsAWitnessAndLosesIt(t *testing.T) {
	simcluster.RunWithShortLogs(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		stop := c.Writing()
		if err := c.Nodes["n3"].Node.Shutdown().Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		restartAs(c, "n3", true)
		c.AwaitRoles()
		c.Split(3)
		c.AwaitRoles()
		if got := c.ReplicaStatus("n3", 3); !got.Cold {
			t.Errorf("the witness has %+v of the new group", got)
		}
		time.Sleep(10 * time.Second)
		wakeWitnesses(c)
		stop()
		c.CheckDigests()
	})
}

func TestSimOneCopyInMemoryIsRefused(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Second)
		c.Halt("n2")
		c.Nodes["n2"].Witness = true
		if err := failureOfStart(c, "n2"); !strings.Contains(fmt.Sprint(err), "too few copies in memory") {
			t.Errorf("a second witness starts with %v", err)
		}
		c.Nodes["n2"].Witness = false
		c.Restart("n2")
		checkColdFiles(c)
	})
}

func TestSimMemoryCopiesChangeWhileClientsWrite(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 3)
		c.Tune = func(cfg *shard.Config) { cfg.SnapshotAfter = simcluster.FewEntries }
		c.Form()
		stop := c.Writing()
		for _, copies := range []int{2, 3, 2, 3} {
			c.Do(clusterop.SetConfig{Name: "memory-copies", Value: fmt.Sprint(copies)}, op.Local)
			hasOtherCopies := func(g placement.Group) bool { return len(g.Warm()) != copies }
			c.Settle("changed", func(m placement.Map) bool { return !slices.ContainsFunc(m.Groups, hasOtherCopies) })
			c.AwaitRoles()
			time.Sleep(3 * time.Second)
		}
		stop()
		c.CheckDigests()
		if generation := newestGeneration(c.ClusterMap()); generation != 1 {
			t.Errorf("a replica has generation %d, want all to wake from their own disks", generation)
		}
	})
}

func newestGeneration(m placement.Map) (generation uint64) {
	for _, g := range m.Groups {
		for _, r := range g.Replicas {
			generation = max(generation, r.Generation)
		}
	}
	return generation
}

// TestSimAWitnessClosesAGapOfTheArchive: only it has entries that the dead leader has not uploaded, and the new leader gets a snapshot.
func TestSimAWitnessClosesAGapOfTheArchive(t *testing.T) {
	simcluster.RunWithArchive(t, 1, func(t *testing.T, c *simcluster.ArchivedCluster) {
		c.Nodes[simcluster.Witness].Witness = true
		c.Form()
		time.Sleep(5 * time.Second)
		leader, follower := dataNodes(c.Cluster)
		c.Halt(follower)
		for range 2 {
			c.WriteKeys(400)
			time.Sleep(15 * time.Second)
		}
		c.Do(clusterop.RestorePoint{Reason: clusterop.PointRequested}, op.Local)
		c.WriteKeys(400)
		time.Sleep(4 * time.Second) // for a snapshot, but not for the next upload
		c.Halt(leader)
		c.Restart(follower)
		c.CheckKeys(400)
		time.Sleep(35 * time.Second)
		if gaps, spans := c.Totals().Gaps, workload.VerifiedSpans(t, c.Store); gaps != 0 || len(spans) != 1 {
			t.Errorf("got %d gaps and the spans %v", gaps, spans)
		}
		c.Halt(simcluster.Witness)
		if entries, _ := storedReplica(c.Cluster, simcluster.Witness); entries >= 1200 {
			t.Errorf("the witness keeps all %d entries for the archive", entries)
		}
	})
}
