package members

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/shard"
)

// resetTime is how long after the start of its nodes a group that has lost its data takes writes again.
const resetTime = 15 * time.Second

func runCache(t *testing.T, nodes, witnesses, groups int, scenario func(*testing.T, *simcluster.Cluster)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) { scenario(t, simcluster.NewCache(t, nodes, witnesses, groups)) })
}

func restart(c *simcluster.Cluster, ids ...string) {
	for _, id := range ids {
		c.Restart(id)
	}
}

func votersOf(c *simcluster.Cluster, group uint64) (nodes []string) {
	g, _ := c.ClusterMap().Group(group)
	for _, r := range g.Replicas {
		nodes = append(nodes, r.Node)
	}
	return nodes
}

// wantEmpty waits until the group of a key answers again.
func wantEmpty(c *simcluster.Cluster, key []byte) {
	c.T.Helper()
	begun := time.Now()
	if res := c.Do(op.Get{Key: key}, op.Fresh); res.Err != nil || res.Found || time.Since(begun) > resetTime {
		c.T.Fatalf("after %v, %s is %q, %v; want a miss", time.Since(begun), key, res.Value, res.Err)
	}
}

func TestSimAGroupThatHasLostItsDataReturnsEmpty(t *testing.T) {
	for name, shape := range map[string]struct {
		nodes, witnesses int
		cut              []string
	}{
		"a single node":                   {1, 0, []string{"n1"}},
		"two of three":                    {3, 0, []string{"n1", "n2"}},
		"all":                             {3, 0, []string{"n1", "n2", "n3"}},
		"two data nodes beside a witness": {3, 1, []string{"n1", "n2"}},
		"a data node and the witness":     {3, 1, []string{"n1", "n3"}},
	} {
		t.Run(name, func(t *testing.T) {
			runCache(t, shape.nodes, shape.witnesses, 1, func(t *testing.T, c *simcluster.Cluster) {
				key := []byte("k")
				lock := lockop.Acquire{Name: []byte("lock"), Units: 1, Of: 1, TTL: time.Hour.Milliseconds()}
				c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "kept:", Compress: true}}, op.Local)
				var version, token uint64
				for round := 1; round <= 3; round++ {
					nextVersion := c.Do(op.Set{Key: key, Value: []byte("old")}, op.Local).Version
					granted := c.Do(lock, op.Local)
					if nextVersion <= version || granted.Unmet || granted.Version <= token {
						t.Fatalf("version %d after %d, and %+v after token %d", nextVersion, version, granted, token)
					}
					version, token = nextVersion, granted.Version
					c.CutPower(shape.cut...)
					restart(c, shape.cut...)
					wantEmpty(c, key)
					c.AwaitWhole()
					if resets := c.Resets("n1"); len(resets) != round || resets[round-1].Group != 1 {
						t.Fatalf("the events of %d resets are %v", round, resets)
					}
				}
				if m := c.ClusterMap(); len(m.Rules) != 1 || !m.Settings.ResetsGroups {
					t.Errorf("the rules are %v, and the settings %+v", m.Rules, m.Settings)
				}
				c.CheckDigests()
			})
		})
	}
}

func TestSimADeleteThatTheSurvivorHasMissedHolds(t *testing.T) {
	runCache(t, 3, 0, 1, func(_ *testing.T, c *simcluster.Cluster) {
		key := []byte("price")
		c.Do(op.Set{Key: key, Value: []byte("old")}, op.Local)
		time.Sleep(time.Second)
		c.Halt("n3")
		c.Do(op.Delete{Key: key}, op.Local)
		c.CutPower("n1", "n2")
		restart(c, "n1", "n2")
		wantEmpty(c, key) // without n3, which has never been told
		c.Do(op.Set{Key: []byte("new"), Value: []byte("1")}, op.Local)
		c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "later:", Compress: true}}, op.Local)
		c.Restart("n3") // it builds the empty state from a later map
		c.AwaitWhole()
		wantEmpty(c, key)
		c.CheckDigests()
	})
}

func TestSimOnlyGroupsWithoutAMajorityAreReset(t *testing.T) {
	runCache(t, 6, 0, 6, func(t *testing.T, c *simcluster.Cluster) {
		m := c.ClusterMap()
		for _, g := range m.Groups {
			c.Do(op.Set{Key: workload.KeyOf(m, g.ID), Value: []byte("kept")}, op.Local)
		}
		cut := votersOf(c, 1)[:2]
		var lost []uint64
		for _, g := range m.Groups {
			if voters := votersOf(c, g.ID); slices.Contains(voters, cut[0]) && slices.Contains(voters, cut[1]) {
				lost = append(lost, g.ID)
			}
		}
		c.CutPower(cut...)
		restart(c, cut...)
		wantEmpty(c, workload.KeyOf(m, 1))
		c.AwaitWhole()
		for _, g := range m.Groups {
			if res := c.Do(op.Get{Key: workload.KeyOf(m, g.ID)}, op.Fresh); res.Found == slices.Contains(lost, g.ID) {
				t.Errorf("group %d has its key: %t; groups %v have lost their majority", g.ID, res.Found, lost)
			}
		}
		if resets := c.Resets("n1"); len(resets) != len(lost) || len(lost) == len(m.Groups) {
			t.Errorf("the events are %v for the groups %v", resets, lost)
		}
	})
}

func TestSimSilenceResetsNoGroup(t *testing.T) {
	for name, trouble := range map[string]func(c *simcluster.Cluster, voters []string) (heal func()){
		"two voters are cut off": func(c *simcluster.Cluster, voters []string) func() {
			c.Fabric.Isolate(voters[0])
			c.Fabric.Isolate(voters[1])
			return c.Fabric.HealAll
		},
		"one has lost its data, and one is down": func(c *simcluster.Cluster, voters []string) func() {
			c.Halt(voters[0])
			c.CutPower(voters[1])
			c.Restart(voters[1])
			return func() { c.Restart(voters[0]) }
		},
		"one has lost its data, and the others do not reach each other": func(c *simcluster.Cluster, voters []string) func() {
			c.Fabric.Cut(voters[0], voters[2])
			c.CutPower(voters[1])
			c.Restart(voters[1])
			return c.Fabric.HealAll
		},
	} {
		t.Run(name, func(t *testing.T) {
			runCache(t, 5, 0, 1, func(t *testing.T, c *simcluster.Cluster) {
				key := workload.KeyOf(c.ClusterMap(), 1)
				c.Do(op.Set{Key: key, Value: []byte("kept")}, op.Local)
				heal := trouble(c, votersOf(c, 1))
				time.Sleep(2 * time.Minute)
				heal()
				if res := c.Do(op.Get{Key: key}, op.Fresh); string(res.Value) != "kept" || len(c.Resets("n1")) > 0 {
					t.Errorf("the key is %q, %v; resets: %v", res.Value, res.Err, c.Resets("n1"))
				}
			})
		})
	}
}

// The group then has two voters, and a third that has no vote yet.
func TestSimAPowerCutDuringARepairResetsTheGroup(t *testing.T) {
	runCache(t, 3, 0, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		c.Do(op.Set{Key: key, Value: []byte("old")}, op.Local)
		c.CutPower("n3")
		c.Restart("n3")
		for c.ReplicaStatus(c.Leader(1), 1).Voters != 2 {
			time.Sleep(5 * time.Millisecond)
		}
		c.CutPower("n2")
		c.Restart("n2")
		wantEmpty(c, key)
		c.AwaitWhole()
	})
}

func TestSimASecondPowerCutOfOneNodeDelaysNoRepair(t *testing.T) {
	runCache(t, 3, 0, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		c.Do(op.Set{Key: key, Value: []byte("kept")}, op.Local)
		c.CutPower("n3")
		c.Restart("n3")
		for c.ReplicaStatus(c.Leader(1), 1).Voters != 2 {
			time.Sleep(5 * time.Millisecond)
		}
		c.CutPower("n3")
		c.Restart("n3")
		begun := time.Now()
		c.AwaitWhole()
		if res := c.Do(op.Get{Key: key}, op.Fresh); !res.Found || time.Since(begun) > 30*time.Second {
			t.Errorf("the repair has taken %v, and the key is %q", time.Since(begun), res.Value)
		}
	})
}

func TestSimARepairCopiesOneGroupAfterTheOther(t *testing.T) {
	const groups = 6
	runCache(t, 3, 0, groups, func(t *testing.T, c *simcluster.Cluster) {
		c.CutPower("n3")
		c.Restart("n3")
		begun := time.Now()
		c.AwaitWhole()
		if took := time.Since(begun); took > 10*time.Second+groups*3*time.Second {
			t.Errorf("the repair of %d empty groups has taken %v", groups, took)
		}
	})
}

// TestSimAGroupThatIsResetLateTakesNewReplicas: after many cluster maps, its first term is far ahead of an empty replica's.
func TestSimAGroupThatIsResetLateTakesNewReplicas(t *testing.T) {
	runCache(t, 3, 0, 1, func(t *testing.T, c *simcluster.Cluster) {
		for i := range 100 {
			c.Do(clusterop.SetConfig{Name: "max-value-bytes", Value: fmt.Sprint(1<<20 + i)}, op.Local)
		}
		for _, nodes := range [][]string{{"n1", "n2", "n3"}, {"n3"}} {
			c.Do(op.Set{Key: []byte("k")}, op.Local)
			c.CutPower(nodes...)
			for _, id := range nodes {
				c.Restart(id)
			}
			time.Sleep(15 * time.Second)
			c.AwaitWhole()
		}
		if resets := c.Resets("n1"); len(resets) != 1 {
			t.Errorf("got the resets %v, want one", resets)
		}
	})
}

func TestSimAResetOfTheHomeGroupBringsNoOldValueBack(t *testing.T) {
	runCache(t, 3, 0, 2, func(t *testing.T, c *simcluster.Cluster) {
		m := c.ClusterMap()
		home, other := workload.KeyOf(m, 1), workload.KeyOf(m, 2)
		c.Do(op.Set{Key: other, Value: []byte("old")}, op.Local)
		var ids simcluster.TxnIDs
		attempt := op.Attempt{ID: ids.Next(), Number: 1, Home: m.SlotOf(home), Deadline: time.Now().UnixMilli() + op.TxnPatience}
		coordinator := c.Nodes["n3"].Caller
		prepared := coordinator.DoPart(t.Context(), txnop.Prepare{Attempt: attempt, Ops: []op.Op{op.Set{Key: other, Value: []byte("new")}}}, nil)
		decided := coordinator.DoPart(t.Context(), txnop.Decide{Attempt: attempt, Commit: true, Participants: []uint16{m.SlotOf(other)}}, nil)
		if prepared.Err != nil || decided.Number != int64(op.Committed) {
			t.Fatalf("prepared %+v, decided %+v", prepared, decided)
		}
		for _, id := range []string{"n1", "n2"} {
			c.Halt(id)
			c.Outdate(id, 1)
		}
		restart(c, "n1", "n2")
		wantEmpty(c, other)
		if res := c.Do(txnop.AbortTxn{ID: attempt.ID, Home: attempt.Home}, op.Local); res.Number != int64(op.Undecided) {
			t.Errorf("a client that has lost the answer learns that the transaction is %v", op.Outcome(res.Number))
		}
		time.Sleep(op.TxnPatience * time.Millisecond)
		both := client.Txn{Then: []client.Op{client.SetOp(string(home), nil), client.SetOp(string(other), nil)}}
		if _, err := c.From("n1").Txn(t.Context(), both); err != nil {
			t.Errorf("a later transaction: %v", err)
		}
	})
}

func TestSimAResetOfTheHomeGroupBringsNoInvalidatedKeyBack(t *testing.T) {
	runCache(t, 3, 0, 2, func(t *testing.T, c *simcluster.Cluster) {
		m := c.ClusterMap()
		home, page := workload.KeyOf(m, 1), workload.KeyOf(m, 2)
		lock := txnop.LockPrefixes{Slots: []uint16{m.SlotOf(page)}, ID: 1, Prefixes: [][]byte{page}}
		list := op.Attach{Key: prefixlock.ListKey(lock.Key(), 0), Value: prefixlock.Append(nil, page)}
		present := op.Cond{Kind: op.CondPresent}
		var ids simcluster.TxnIDs
		attempt := op.Attempt{ID: ids.Next(), Number: 1, Home: m.SlotOf(home), Deadline: time.Now().UnixMilli() + op.TxnPatience}
		prepare := txnop.Prepare{
			Attempt:  attempt,
			Compares: []op.Compare{{Key: lock.Key(), Cond: present}, {Key: list.Key, Cond: present}},
			Ops:      []op.Op{op.Delete{Key: lock.Key()}},
		}
		decide := txnop.Decide{Attempt: attempt, Commit: true, Participants: []uint16{m.SlotOf(page)}}
		for _, o := range []op.Op{op.Set{Key: page, Value: []byte("old")}, lock, list, prepare, decide} {
			if res := c.Nodes["n3"].Caller.DoPart(t.Context(), o, nil); res.Err != nil || res.Unmet {
				t.Fatalf("%s: %+v", o.Code(), res)
			}
		}
		for _, id := range []string{"n1", "n2"} {
			c.Halt(id)
			c.Outdate(id, 1)
		}
		restart(c, "n1", "n2")
		wantEmpty(c, page)
	})
}

// forgetfulStore cannot save maps for a while.
type forgetfulStore struct {
	shard.Store
	fails *atomic.Bool
}

func (s forgetfulStore) SaveMap(encoded []byte) error {
	if s.fails.Load() {
		return errors.New("input/output error")
	}
	return s.Store.SaveMap(encoded)
}

// After a restart, its saved map would let it build the replica of the first reset again.
func TestSimANodeThatCannotSaveItsMapDeletesNoReplicaOfAReset(t *testing.T) {
	runCache(t, 3, 0, 1, func(t *testing.T, c *simcluster.Cluster) {
		var fails atomic.Bool
		c.Nodes["n3"].Wrap = func(store shard.Store) shard.Store { return forgetfulStore{store, &fails} }
		c.CutPower("n1", "n2", "n3")
		restart(c, "n1", "n2", "n3")
		wantEmpty(c, []byte("k"))
		c.AwaitWhole()
		generation := c.ClusterMap().Groups[0].Reset.Generation
		fails.Store(true)
		c.CutPower("n1", "n2")
		restart(c, "n1", "n2")
		select {
		case <-c.Nodes["n3"].Node.Failed():
		case <-time.After(resetTime):
			t.Error("n3 goes on")
		}
		if !c.Nodes["n3"].Store.Born(1, generation) {
			t.Error("n3 has forgotten that its replica has voted")
		}
	})
}

// slowStore takes long to save maps. A node closes its replicas only afterwards.
type slowStore struct {
	shard.Store
	slow *atomic.Bool
}

func (s slowStore) SaveMap(encoded []byte) error {
	if s.slow.Load() {
		time.Sleep(time.Minute)
	}
	return s.Store.SaveMap(encoded)
}

func TestSimARecoveredReplicaConfirmsNoOldLeader(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 5, 1)
		slow := map[string]*atomic.Bool{}
		for id, n := range c.Nodes {
			flag := new(atomic.Bool)
			slow[id] = flag
			n.Wrap = func(store shard.Store) shard.Store { return slowStore{store, flag} }
		}
		c.Form()
		time.Sleep(5 * time.Second)
		key := workload.KeyOf(c.ClusterMap(), 1)
		c.Do(op.Set{Key: key, Value: []byte("old")}, op.Local)
		time.Sleep(time.Second)
		old := c.Leader(1)
		followers := slices.DeleteFunc(votersOf(c, 1), func(id string) bool { return id == old })
		loyal, survivor := followers[0], followers[1]
		for _, id := range c.Without(old) {
			if id != loyal {
				c.Fabric.Cut(old, id)
				c.Fabric.Cut(loyal, id)
			}
		}
		time.Sleep(5 * time.Second)
		if res := c.At(survivor, clusterop.Recover{Group: 1, Node: survivor}, op.Local); res.Err != nil {
			t.Fatal(res.Err)
		}
		replaced := func() bool { return c.At(survivor, op.Set{Key: key, Value: []byte("new")}, op.Local).Err == nil }
		if !suite.ComesTrue(time.Minute, replaced) {
			t.Fatal("the recovered group takes no write")
		}
		slow[old].Store(true)
		slow[loyal].Store(true)
		slowLog := func(what string) error {
			if strings.HasPrefix(what, "log of replica 0.") { // the new map comes with it
				time.Sleep(time.Minute)
			}
			return nil
		}
		c.Nodes[old].Fault.Store(&slowLog)
		c.Fabric.Heal(old, survivor)
		suite.ComesTrue(time.Minute, func() bool { return c.Nodes[old].Node.Front().Reachable(survivor) })
		c.Fabric.Cut(old, loyal)
		if res := c.At(old, op.Get{Key: key}, op.Linearizable); string(res.Value) == "old" {
			t.Error("the old leader shows a value that the recovered group has replaced")
		}
		c.Nodes[old].Fault.Store(nil)
	})
}

func TestSimWatchesAndNearCachesForgetAtAReset(t *testing.T) {
	runCache(t, 3, 0, 2, func(t *testing.T, c *simcluster.Cluster) {
		survivor := c.From("n3")
		c.Do(op.Set{Key: []byte("k"), Value: []byte("old")}, op.Local)
		near, err := survivor.Near(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer near.Close()
		if value, err := near.Get(t.Context(), "k"); err != nil || string(value.Bytes) != "old" {
			t.Fatalf("the near cache has %q, %v", value.Bytes, err)
		}
		ended := make(chan error, 1)
		go func() {
			for _, err := range survivor.Watch(t.Context(), "", client.WatchPrefix()) {
				ended <- err
				return
			}
		}()
		time.Sleep(time.Second)
		c.CutPower("n1", "n2")
		restart(c, "n1", "n2")
		wantEmpty(c, []byte("k"))
		if err := <-ended; !errors.Is(err, client.ErrGone) {
			t.Errorf("the watch gets %v, want ErrGone", err)
		}
		for range 20 {
			if value, err := near.Get(t.Context(), "k"); !errors.Is(err, client.ErrNotFound) {
				t.Fatalf("the near cache has %q, %v", value.Bytes, err)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestSimResetsBesideLastingDataNeedAConfirmation(t *testing.T) {
	for name, write := range map[string]op.Op{
		"":                op.Set{Key: []byte("cached"), Value: []byte("v"), TTL: 1 << 30},
		"a protected key": op.Set{Key: []byte("k"), Value: []byte("v"), Protect: true},
		"a lock":          lockop.Acquire{Name: []byte("lock"), Units: 1, Of: 1, TTL: time.Hour.Milliseconds()},
		"an outbox":       txnop.Txn{Then: []op.Op{outboxop.Emit{Key: []byte("k"), Outbox: []byte("orders"), Body: []byte("e"), Keep: 1 << 30}}},
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
				if res := c.Do(write, op.Local); res.Err != nil {
					t.Fatal(res.Err)
				}
				admin := c.From("n1")
				err := direct.Of(admin).SetConfig(t.Context(), placement.DataLossSetting, placement.ResetOnLoss)
				if errors.Is(err, op.ErrRefused) != (name != "") {
					t.Errorf("without a confirmation: %v", err)
				}
				err = direct.Of(admin).SetConfig(t.Context(), placement.DataLossSetting, placement.ResetOnLoss+placement.AllowLoss)
				if err != nil || !c.ClusterMap().Settings.ResetsGroups {
					t.Errorf("with one: %v", err)
				}
			})
		})
	}
}
