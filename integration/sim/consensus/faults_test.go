package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

func TestSimAcknowledgedWritesSurviveRandomFaults(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) { surviveFaults(t, c, seed) })
		})
	}
}

// surviveFaults writes while nodes are cut off, die and come back, and then looks
// for everything that was acknowledged. The value of a key only grows, so an older
// one than the last acknowledged is a loss.
func surviveFaults(t *testing.T, c *simcluster.Cluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	acked := map[string]int{}
	fault := time.Now()
	var down string
	for i := 1; i <= 1500; i++ {
		if time.Now().After(fault) {
			down = c.NextFault(random, down)
			fault = time.Now().Add(time.Duration(random.IntN(3000)) * time.Millisecond)
		}
		key := fmt.Sprintf("k%d", random.IntN(20))
		if c.WriteAnywhere(random, key, i) {
			acked[key] = i
		}
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
	}
	c.Fabric.HealAll()
	if down != "" {
		c.Restart(down)
	}
	c.WaitReady()
	if len(acked) == 0 {
		t.Fatal("no write was acknowledged: the test proves nothing")
	}
	for key, want := range acked {
		res := c.Do(op.Get{Key: []byte(key)}, op.Linearizable)
		var got int
		if _, err := fmt.Sscan(string(res.Value), &got); err != nil || got < want {
			t.Errorf("seed %d: %s = %q, acknowledged was %d", seed, key, res.Value, want)
		}
	}
	c.CheckDigests()
}

func TestSimLeaderCutOffAnswersNoLinearizableRead(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("x")
		c.Do(op.Set{Key: key, Value: []byte("1")}, op.Local)
		old := c.Leader(1)
		c.Fabric.Isolate(old)
		for stop := time.Now().Add(10 * time.Second); time.Now().Before(stop); time.Sleep(10 * time.Millisecond) {
			if res := c.At(old, op.Get{Key: key}, op.Linearizable); res.Err == nil {
				t.Fatalf("the leader that is cut off answered %q", res.Value)
			} else if !errors.Is(res.Err, op.ErrUnavailable) {
				t.Fatalf("got %v, want unavailable", res.Err)
			}
		}
		c.Do(op.Set{Key: key, Value: []byte("2")}, op.Local)
		if res := c.At(old, op.Get{Key: key}, op.Local); string(res.Value) != "1" {
			t.Errorf("a local read on the node that is cut off gives %q, want the committed 1", res.Value)
		}
		c.Fabric.HealAll()
		c.WaitReady()
		if res := c.Do(op.Get{Key: key}, op.Linearizable); string(res.Value) != "2" {
			t.Errorf("after healing: %q, want 2", res.Value)
		}
	})
}

func TestSimTransferToAHungFollowerLeavesTheLeaderWorking(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		leader := c.Leader(1)
		target := c.Init[0].ID
		if target == leader {
			target = c.Init[1].ID
		}
		c.Fabric.Cut(leader, target)
		for range 3 {
			res := c.At(leader, clusterop.Transfer{Group: 1, To: target}, op.Local)
			if res.Err == nil {
				t.Fatal("the transfer to a node that is cut off succeeded")
			}
		}
		c.Do(op.Set{Key: []byte("k"), Value: []byte("v")}, op.Local)
		c.Fabric.HealAll()
		c.Do(op.Set{Key: []byte("k"), Value: []byte("w")}, op.Local)
	})
}

func TestSimTransferMovesTheLeaderAndThePreference(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		for _, m := range c.Init {
			res := c.Do(clusterop.Transfer{Group: 1, To: m.ID}, op.Local)
			var to string
			if err := op.DecodeDetail(res.Detail, &to); err != nil || to != m.ID {
				t.Fatalf("transfer went to %q, %v; want %s", to, err, m.ID)
			}
			time.Sleep(20 * time.Second) // the balancer must not move it back
			if got := c.Leader(1); got != m.ID {
				t.Errorf("after the transfer %s leads, want %s", got, m.ID)
			}
		}
	})
}

// TestSimTransferToNobodyIsRefused at once, by name, whichever node is asked.
func TestSimTransferToNobodyIsRefused(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		for _, m := range c.Init {
			res := c.At(m.ID, clusterop.Transfer{Group: 1, To: "n9"}, op.Local)
			if !errors.Is(res.Err, op.ErrRefused) || res.Err.Field != "to" {
				t.Errorf("%s: %v, want a refusal that names to", m.ID, res.Err)
			}
		}
	})
}

func TestSimLeadersSpreadAgainAfterAFailure(t *testing.T) {
	simcluster.Run(t, 6, func(t *testing.T, c *simcluster.Cluster) {
		even := func(nodes, most int) bool {
			led := map[string]int{}
			for _, g := range c.ClusterMap().Groups {
				led[c.Leader(g.ID)]++
			}
			for id, n := range led {
				if id == "" || n > most {
					return false
				}
			}
			return len(led) == nodes
		}
		wait := func(nodes, most int) {
			t.Helper()
			for stop := time.Now().Add(2 * time.Minute); !even(nodes, most); time.Sleep(500 * time.Millisecond) {
				if time.Now().After(stop) {
					t.Fatalf("leaders are not spread over %d nodes with at most %d each", nodes, most)
				}
			}
		}
		wait(3, 2)
		c.Halt("n2")
		wait(2, 4)
		c.Restart("n2")
		wait(3, 2)
	})
}

func TestSimDrainHandsOverWithoutUnknownOutcomes(t *testing.T) {
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		stop := make(chan struct{})
		failed := make(chan error, 1)
		go func() {
			defer close(failed)
			for i := 0; ; i++ {
				time.Sleep(5 * time.Millisecond)
				select {
				case <-stop:
					return
				default:
				}
				o := op.Set{Key: fmt.Appendf(nil, "k%d", i%50), Value: []byte("v")}
				for started := time.Now(); ; time.Sleep(5 * time.Millisecond) {
					_, err := c.Try(o, op.Local)
					if err == nil {
						break
					}
					if !errors.Is(err, op.ErrUnavailable) || time.Since(started) > 5*time.Second {
						failed <- fmt.Errorf("write %d: %w", i, err)
						return
					}
				}
			}
		}()
		time.Sleep(time.Second)
		for _, m := range c.Init[:2] {
			if err := c.Nodes[m.ID].Node.Shutdown().Drain(t.Context()); err != nil {
				t.Errorf("drain %s: %v", m.ID, err)
			}
			for _, r := range c.StatusOf(m.ID).Replicas {
				if r.Role == "leader" {
					t.Errorf("%s still leads group %d", m.ID, r.Group)
				}
			}
			time.Sleep(10 * time.Second)
		}
		close(stop)
		if err := <-failed; err != nil {
			t.Error(err)
		}
	})
}

// tamperingStore flips a bit of every value that one node's log hands to its state
// machine, as a broken memory module would.
type tamperingStore struct {
	*storage.Memory
	group uint64
}

func (s tamperingStore) OpenReplica(group, generation uint64) (*storage.Replica, error) {
	r, err := s.Memory.OpenReplica(group, generation)
	if err == nil && group == s.group {
		r.Logs = tamperingLogs{r.Logs}
	}
	return r, err
}

type tamperingLogs struct{ raft.LogStore }

func (l tamperingLogs) GetLog(index uint64, out *raft.Log) error {
	err := l.LogStore.GetLog(index, out)
	if i := bytes.Index(out.Data, []byte("precious")); err == nil && i >= 0 {
		out.Data = bytes.Clone(out.Data)
		out.Data[i] ^= 1
	}
	return err
}

func TestSimReplicaThatDiffersTakesItselfOut(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		const bad = "n3"
		c.Do(clusterop.Transfer{Group: 1, To: "n1"}, op.Local) // the leader applies what it proposed, not what its log holds
		c.Halt(bad)
		c.Nodes[bad].Wrap = func(s shard.Store) shard.Store { return tamperingStore{c.Nodes[bad].Store, 1} }
		c.Restart(bad)
		c.WaitReady()
		c.Do(op.Set{Key: []byte("k"), Value: []byte("precious")}, op.Local)
		var got clusterop.ReplicaStatus
		for stop := time.Now().Add(time.Minute); time.Now().Before(stop); time.Sleep(time.Second) {
			if got = c.ReplicaStatus(bad, 1); got.Role == "quarantined" {
				break
			}
		}
		if got.Role != "quarantined" || got.Reason == "" {
			t.Fatalf("the replica that differs is %q, %q; want quarantined with a reason", got.Role, got.Reason)
		}
		if res := c.At(bad, op.Get{Key: []byte("k")}, op.Local); !errors.Is(res.Err, op.ErrUnavailable) {
			t.Errorf("it answers %q, %v; want it to send the caller elsewhere", res.Value, res.Err)
		}
		for _, id := range []string{"n1", "n2"} {
			if res := c.At(id, op.Get{Key: []byte("k")}, op.Local); string(res.Value) != "precious" {
				t.Errorf("%s answers %q, %v", id, res.Value, res.Err)
			}
		}
		c.Halt(bad)
		c.Nodes[bad].Wrap = nil
		c.Restart(bad)
		time.Sleep(5 * time.Second)
		if got := c.ReplicaStatus(bad, 1); got.Role != "quarantined" {
			t.Errorf("after a restart it is %q, want still quarantined", got.Role)
		}
		c.Do(op.Set{Key: []byte("k"), Value: []byte("more")}, op.Local)
	})
}

func TestSimFullDiskStopsWritesAndNotReads(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		c.Do(op.Set{Key: key, Value: []byte("v")}, op.Local)
		full := errors.New("disk full")
		leader := c.Leader(1)
		c.Nodes[leader].Store.SetFull(full)
		if res := c.At(leader, op.Set{Key: key, Value: []byte("w")}, op.Local); !errors.Is(res.Err, op.ErrUnavailable) {
			t.Fatalf("a write on a full disk: %+v, want unavailable", res)
		}
		c.Do(op.Set{Key: key, Value: []byte("w")}, op.Local) // another node takes over
		for _, s := range c.Nodes {
			s.Store.SetFull(full)
		}
		for _, m := range c.Init {
			if res := c.At(m.ID, op.Set{Key: key, Value: []byte("x")}, op.Local); res.Err == nil {
				t.Errorf("%s wrote to a full disk", m.ID)
			}
		}
		if res := c.Do(op.Get{Key: key}, op.Linearizable); string(res.Value) != "w" {
			t.Errorf("read %q with full disks, want w", res.Value)
		}
		for _, s := range c.Nodes {
			s.Store.SetFull(nil)
		}
		c.Do(op.Set{Key: key, Value: []byte("x")}, op.Local)
	})
}
