package integration

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

var witnessFlag = flag.Bool("witness", false, "give each simulation, and each cluster of three processes, a witness; tests that count copies then fail")

// witnessSeeds: a simulation has a witness if its seed is a multiple of this.
const witnessSeeds = 10

func hasWitness(seed uint64) bool { return *witnessFlag || seed%witnessSeeds == 0 }

// simulateWitnessSeeds runs the first simulations that have a witness. The flags -seed and -soak reach these through simulateSeeds.
func simulateWitnessSeeds(t *testing.T, usual int, simulation func(*testing.T, uint64) *tally) {
	if *seedFlag != 0 || *soakFlag != 0 {
		t.Skip("the test without the witness in its name runs those seeds")
	}
	simulateSeeds(t, usual, func(t *testing.T, n uint64) *tally { return simulation(t, n*witnessSeeds) })
}

// chooseWitnesses makes as many of the first nodes witnesses as may be, if the seed says so.
func (c *simCluster) chooseWitnesses(seed uint64) {
	if !hasWitness(seed) {
		return
	}
	c.nodes["n3"].witness = false // see newUnformedCluster
	for i := range uint64(len(c.init)-1) / 2 {
		c.nodes[c.init[(seed/witnessSeeds+i)%uint64(len(c.init))].ID].witness = true
	}
}

func TestSimOrderHoldsWithAWitness(t *testing.T) {
	t.Parallel()
	simulateWitnessSeeds(t, 2, holdOrder)
}

// simulateWitness runs a scenario on two data nodes and the witness n1, which would come first by its id.
func simulateWitness(t *testing.T, scenario func(t *testing.T, c *simCluster)) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 1)
		c.tune = func(cfg *shard.Config) {
			cfg.SnapshotAfter = fewEntries
			cfg.SnapshotInterval = time.Second
		}
		c.nodes[witness].witness = true
		c.form()
		c.awaitRoles()
		scenario(t, c)
	})
}

const witness = "n1"

// dataNodes returns the leader of group 1, and the other data node.
func (c *simCluster) dataNodes() (leader, follower string) {
	c.t.Helper()
	if !comesTrue(time.Minute, func() bool { return c.leader(1) != "" }) {
		c.t.Fatal("group 1 has no leader")
	}
	if c.leader(1) == "n2" {
		return "n2", "n3"
	}
	return "n3", "n2"
}

// awaitRoles waits until all replicas are as cold as the map says, and the map as the settings say.
func (c *simCluster) awaitRoles() {
	c.t.Helper()
	c.settle("in their roles", func(m placement.Map) bool {
		for id, s := range c.nodes {
			if s.node == nil {
				continue
			}
			if m.IsWitness(id) != s.node.Status().Witness {
				return false
			}
			for _, group := range m.Replicas(id) {
				placed, _ := m.Group(group)
				if r := c.replicaStatus(id, group); r.Role == "starting" || r.Cold != placed.IsCold(id) {
					return false
				}
			}
		}
		return true
	})
}

// restartAs restarts a node as a witness, or as a data node.
func (c *simCluster) restartAs(id string, isWitness bool) {
	c.t.Helper()
	c.halt(id)
	c.nodes[id].witness = isWitness
	c.restart(id)
}

// wakeWitnesses restarts all witnesses as data nodes.
func (c *simCluster) wakeWitnesses() {
	c.t.Helper()
	for _, m := range c.init {
		if c.nodes[m.ID].witness {
			c.restartAs(m.ID, false)
			c.settle("warm on "+m.ID, func(placed placement.Map) bool {
				return !slices.ContainsFunc(placed.Groups, func(g placement.Group) bool { return g.IsCold(m.ID) })
			})
			c.awaitRoles()
		}
	}
}

// checkColdFiles wants the files of witnesses to give the state of the others.
func (c *simCluster) checkColdFiles() {
	c.t.Helper()
	c.wakeWitnesses()
	c.checkDigests()
}

// storedReplica returns the log and the newest snapshot of a stopped node's first replica of group 1.
func (c *simCluster) storedReplica(id string) (entries uint64, snapshot raft.SnapshotMeta) {
	c.t.Helper()
	replica, err := c.nodes[id].store.OpenReplica(1, 1)
	if err != nil {
		c.t.Fatal(err)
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
	simulateWitness(t, func(t *testing.T, c *simCluster) {
		c.writeKeys(100)
		c.fillLog("filler", 8*fewEntries)
		leader, _ := c.dataNodes()
		got, want := c.replicaStatus(witness, 1), c.replicaStatus(leader, 1)
		if !got.Cold || got.Keys != 0 || got.Applied != 0 || got.Stored != want.Applied || got.SnapshotBytes == 0 {
			t.Errorf("the witness has %+v, want a cold replica at index %d", got, want.Applied)
		}
		if c.leader(0) == witness || c.nodes[witness].node.Ready() != nil {
			t.Errorf("%s leads the meta group, and the witness says %v", c.leader(0), c.nodes[witness].node.Ready())
		}
		if value, err := c.from(witness).Get(t.Context(), "k7"); err != nil || string(value.Bytes) != "7" {
			t.Errorf("a client of the witness reads %q, %v", value.Bytes, err)
		}
		if res := c.at(leader, op.Transfer{Group: 1, To: witness}, op.Local); !errors.Is(res.Err, op.ErrRefused) {
			t.Errorf("a transfer to the witness: %v, want a refusal", res.Err)
		}
		c.halt(witness)
		if entries, _ := c.storedReplica(witness); entries > 3*fewEntries {
			t.Errorf("the witness keeps %d entries, want at most %d", entries, 3*fewEntries)
		}
		c.restart(witness)
		c.checkColdFiles()
	})
}

func TestSimAWitnessPassesOnWhatOnlyItHas(t *testing.T) {
	for name, writes := range map[string]int{"the newest entry": 1, "a snapshot": 8 * fewEntries} {
		t.Run(name, func(t *testing.T) {
			simulateWitness(t, func(t *testing.T, c *simCluster) {
				leader, follower := c.dataNodes()
				c.halt(follower)
				c.writeKeys(writes)
				time.Sleep(time.Minute)
				c.halt(leader)
				c.halt(witness)
				if entries, _ := c.storedReplica(witness); writes > 1 && entries >= uint64(writes) {
					t.Fatalf("the witness has all %d entries, so it sends no snapshot", entries)
				}
				c.restart(witness)
				c.restart(follower)
				c.checkKeys(writes)
				c.do(op.Set{Key: []byte("later"), Value: []byte("1")}, op.Local)
				if !comesTrue(time.Minute, func() bool { return c.leader(0) == follower }) {
					t.Errorf("%s leads the meta group, want %s", c.leader(0), follower)
				}
				c.restart(leader)
				c.checkColdFiles()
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
			simulateWitness(t, func(t *testing.T, c *simCluster) {
				good, bad := c.dataNodes()
				var glitch atomic.Bool
				c.halt(bad)
				c.nodes[bad].wrap = func(shard.Store) shard.Store { return glitchingStore{c.nodes[bad].store, &glitch} }
				c.restart(bad)
				c.fillLog("filler", 2*fewEntries)
				key, value := []byte("k"), []byte("precious")
				glitch.Store(true)
				c.do(op.Set{Key: key, Value: value}, op.Local)
				time.Sleep(50 * time.Millisecond)
				glitch.Store(false)
				if got := c.at(bad, op.Get{Key: key}, op.Local).Value; len(got) == 0 || bytes.Equal(got, value) {
					t.Fatalf("%s has %q, want a wrong value", bad, got)
				}
				if role == "leader" {
					c.do(op.Transfer{Group: 1, To: bad}, op.Local)
				}
				c.nodes[good].node.Compact()
				c.nodes[bad].node.Compact()

				repaired := func() bool { return bytes.Equal(c.at(bad, op.Get{Key: key}, op.Local).Value, value) }
				if !comesTrue(time.Minute, repaired) {
					t.Fatalf("%s is not repaired: %+v", bad, c.replicaStatus(bad, 1))
				}
				c.awaitWhole()
				for id, wantsNew := range map[string]bool{good: false, bad: role == "leader"} {
					if replica, _ := c.clusterMap().Groups[0].Member(id); (replica.Generation > 1) != wantsNew {
						t.Errorf("%s has the replica of generation %d; want a new one: %v", id, replica.Generation, wantsNew)
					}
				}
				c.checkColdFiles()
			})
		})
	}
}

func TestSimAWitnessWaitsForAnAgreedSnapshot(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simCluster) {
		_, follower := c.dataNodes()
		c.halt(follower)
		c.fillLog("filler", fewEntries+fewEntries/2)
		if got := c.replicaStatus(witness, 1).SnapshotBytes; got != 0 {
			t.Errorf("the witness has a snapshot of %d bytes that no second replica has confirmed", got)
		}
		c.restart(follower)
		if !comesTrue(time.Minute, func() bool { return c.replicaStatus(witness, 1).SnapshotBytes > 0 }) {
			t.Error("the witness fetches no snapshot after the digests have agreed")
		}
	})
}

func TestSimAWitnessReplacesItsDamagedSnapshot(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simCluster) {
		c.writeKeys(100)
		c.fillLog("filler", 2*fewEntries)
		c.halt(witness)
		c.flipBit(witness, 1)
		_, damaged := c.storedReplica(witness)
		c.restart(witness)
		if !comesTrue(time.Minute, func() bool { return c.replicaStatus(witness, 1).SnapshotDamaged }) {
			t.Fatal("the witness does not find the damage")
		}
		if !comesTrue(time.Minute, func() bool { return !c.replicaStatus(witness, 1).SnapshotDamaged }) {
			t.Fatalf("the witness keeps snapshot %s", damaged.ID)
		}
		c.checkColdFiles()
		if replica, _ := c.clusterMap().Groups[0].Member(witness); replica.Generation != 1 {
			t.Error("the replica could not load its own files, and was replaced")
		}
	})
}

func TestSimAClusterIsRecoveredFromItsWitness(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simCluster) {
		c.fillLog("filler", 2*fewEntries)
		c.writeKeys(100)
		time.Sleep(time.Second)
		c.stop()
		r, commit, err := shard.Recover(c.nodes[witness].store, witness, nil)
		if err != nil || len(r.Revived) != 1 || r.Revived[0].Until.IsZero() {
			t.Fatalf("%+v, %v", r.Revived, err)
		}
		if err := commit(); err != nil {
			t.Fatal(err)
		}
		delete(c.nodes, "n2")
		delete(c.nodes, "n3")
		c.init = c.init[:1]
		if err := c.failureOfStart(witness); !strings.Contains(fmt.Sprint(err), "without --witness") {
			t.Errorf("it starts as a witness with %v, want the advice to drop the flag", err)
		}
		c.nodes[witness].witness = false
		c.restart(witness)
		c.checkKeys(100)
	})
}

// failureOfStart returns why a node does not start, or ends soon. The node is stopped afterwards.
func (c *simCluster) failureOfStart(id string) error {
	err := c.start(id)
	node := c.nodes[id].running()
	if node == nil {
		return err
	}
	defer c.halt(id)
	select {
	case failure := <-node.Failed():
		return failure
	case <-time.After(time.Minute):
		return err
	}
}

func TestSimARunningClusterGetsAWitnessAndLosesIt(t *testing.T) {
	simulateShortLogs(t, 2, func(t *testing.T, c *simCluster) {
		stop := c.writing()
		if err := c.nodes["n3"].node.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.restartAs("n3", true)
		c.awaitRoles()
		c.split(3)
		c.awaitRoles()
		if got := c.replicaStatus("n3", 3); !got.Cold {
			t.Errorf("the witness has %+v of the new group", got)
		}
		time.Sleep(10 * time.Second)
		c.wakeWitnesses()
		stop()
		c.checkDigests()
	})
}

func TestSimOneCopyInMemoryIsRefused(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simCluster) {
		time.Sleep(time.Second)
		c.halt("n2")
		c.nodes["n2"].witness = true
		if err := c.failureOfStart("n2"); !strings.Contains(fmt.Sprint(err), "too few copies in memory") {
			t.Errorf("a second witness starts with %v", err)
		}
		c.nodes["n2"].witness = false
		c.restart("n2")
		c.checkColdFiles()
	})
}

func TestSimMemoryCopiesChangeWhileClientsWrite(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 3)
		c.tune = func(cfg *shard.Config) { cfg.SnapshotAfter = fewEntries }
		c.form()
		stop := c.writing()
		for _, copies := range []int{2, 3, 2, 3} {
			c.do(op.SetConfig{Name: "memory-copies", Value: fmt.Sprint(copies)}, op.Local)
			hasOtherCopies := func(g placement.Group) bool { return len(g.Warm()) != copies }
			c.settle("changed", func(m placement.Map) bool { return !slices.ContainsFunc(m.Groups, hasOtherCopies) })
			c.awaitRoles()
			time.Sleep(3 * time.Second)
		}
		stop()
		c.checkDigests()
		if generation := newestGeneration(c.clusterMap()); generation != 1 {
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

func TestSimAWitnessWaitsForTheUpgrade(t *testing.T) {
	unformed(t, func(t *testing.T, c *simCluster) {
		c.tune = func(cfg *shard.Config) { cfg.Features.Newest = op.Archives }
		c.form()
		c.writeKeys(10)
		c.tune = nil
		for _, id := range []string{"n2", "n3"} {
			c.restartAs(id, false)
			c.waitReady()
		}
		c.halt("n3")
		c.nodes["n3"].witness = true
		if err := c.failureOfStart("n3"); !strings.Contains(fmt.Sprint(err), "run ringraft cluster upgrade") {
			t.Errorf("a witness starts beside an old node with %v", err)
		}
		c.nodes["n3"].witness = false
		c.restart("n3")
		c.restartAs("n1", false)
		c.awaitWhole()
		c.do(op.Upgrade{}, op.Local)
		c.awaitWhole()
		c.restartAs("n3", true)
		c.awaitRoles()
		c.checkKeys(10)
		c.checkColdFiles()
	})
}

// TestSimAWitnessClosesAGapOfTheArchive: only it has entries that the dead leader has not uploaded, and the new leader gets a snapshot.
func TestSimAWitnessClosesAGapOfTheArchive(t *testing.T) {
	simulateArchive(t, 1, func(t *testing.T, c *archivedCluster) {
		c.nodes[witness].witness = true
		c.form()
		time.Sleep(5 * time.Second)
		leader, follower := c.dataNodes()
		c.halt(follower)
		for range 2 {
			c.writeKeys(400)
			time.Sleep(15 * time.Second)
		}
		c.do(op.RestorePoint{Reason: op.PointRequested}, op.Local)
		c.writeKeys(400)
		time.Sleep(4 * time.Second) // for a snapshot, but not for the next upload
		c.halt(leader)
		c.restart(follower)
		c.checkKeys(400)
		time.Sleep(35 * time.Second)
		if gaps, spans := c.totals().Gaps, verifiedSpans(t, c.store); gaps != 0 || len(spans) != 1 {
			t.Errorf("got %d gaps and the spans %v", gaps, spans)
		}
		c.halt(witness)
		if entries, _ := c.storedReplica(witness); entries >= 1200 {
			t.Errorf("the witness keeps all %d entries for the archive", entries)
		}
	})
}
