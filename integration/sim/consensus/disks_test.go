package consensus

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

// TestSimLeaderWhoseLogFailsGivesWay: the term and vote can still be stored, as when
// only the log's file is bad, so the node can win elections, and must not keep the
// group from those who can write.
func TestSimLeaderWhoseLogFailsGivesWay(t *testing.T) {
	short.Skip(t)
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Minute) // the leader is the preferred one
		bad := c.Leader(1)
		fails := func(what string) error {
			if strings.HasPrefix(what, "log of replica 1.") {
				return errors.New("input/output error")
			}
			return nil
		}
		c.Nodes[bad].Fault.Store(&fails)
		if res := c.At(bad, op.Set{Key: []byte("k")}, op.Local); !errors.Is(res.Err, op.ErrUnknownOutcome) {
			t.Errorf("a write that the leader could not store: %+v, want it unknown", res)
		}
		longest, last := time.Duration(0), time.Now()
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			if _, err := c.Try(op.Set{Key: []byte("k"), Value: []byte("v")}, op.Local); err != nil {
				continue
			}
			longest, last = max(longest, time.Since(last)), time.Now()
			if leader := c.Leader(1); leader == bad {
				t.Fatalf("%s leads and writes fail there", bad)
			}
		}
		if longest > 10*time.Second || time.Since(last) > time.Second {
			t.Errorf("no write was taken for %v, the last one %v ago", longest, time.Since(last))
		}
		c.Nodes[bad].Fault.Store(nil)
		c.WaitReady()
		c.CheckDigests()
		for stop := time.Now().Add(time.Minute); c.Leader(1) != bad; time.Sleep(time.Second) {
			if time.Now().After(stop) {
				t.Fatalf("%s, the preferred leader, does not lead again with a disk that works", bad)
			}
		}
	})
}

// TestSimIdleGroupIsNotHandedToAFailingDisk: a log that fails lacks nothing while
// nobody writes, so only the failure itself shows that its node should not lead.
func TestSimIdleGroupIsNotHandedToAFailingDisk(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Minute)
		bad := c.Leader(1)
		fails := func(what string) error {
			if strings.HasPrefix(what, "log of replica 1.") {
				return errors.New("input/output error")
			}
			return nil
		}
		c.Nodes[bad].Fault.Store(&fails)
		c.At(bad, op.Set{Key: []byte("k")}, op.Local)
		time.Sleep(30 * time.Second)
		leader := c.Leader(1)
		if leader == bad || leader == "" {
			t.Fatalf("%q leads, want a node whose disk works", leader)
		}
		term := c.ReplicaStatus(leader, 1).Term
		time.Sleep(2 * time.Minute)
		if now := c.ReplicaStatus(leader, 1); now.Role != "leader" || now.Term != term {
			t.Errorf("%s is %s in term %d, was leader in term %d", leader, now.Role, now.Term, term)
		}
	})
}

// TestSimNodeOutlastsADiskThatTakesNoVote: Btrfs and ZFS need space even to overwrite a file.
func TestSimNodeOutlastsADiskThatTakesNoVote(t *testing.T) {
	for name, tc := range map[string]struct{ leads, restarts bool }{
		"a follower":            {},
		"the leader":            {leads: true},
		"it is stopped as well": {restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
				time.Sleep(time.Minute) // the leader is the preferred one
				key := []byte("k")
				leader := c.Leader(1)
				bad := c.Without(leader)[0]
				if tc.leads {
					bad = leader
				}
				var refusedVotes atomic.Int64
				full := func(what string) error {
					if strings.HasPrefix(what, "stable store of replica 1.") {
						refusedVotes.Add(1)
					}
					return syscall.ENOSPC
				}
				term := c.ReplicaStatus(bad, 1).Term
				c.Nodes[bad].Fault.Store(&full)
				c.At(leader, clusterop.Transfer{Group: 1, To: c.Without(leader)[1]}, op.Local)
				time.Sleep(30 * time.Second)
				c.DoAmong(c.Without(bad), op.Set{Key: key, Value: []byte("v")}, op.Local)
				status := c.ReplicaStatus(bad, 1)
				if refusedVotes.Load() == 0 || status.Term != term || !strings.Contains(status.Reason, "no space") {
					t.Errorf("after %d refused votes in term %d, the replica is %+v", refusedVotes.Load(), term, status)
				}
				if res := c.At(bad, op.Get{Key: key}, op.Linearizable); res.Err == nil && string(res.Value) != "v" {
					t.Errorf("the node reads %q, want v", res.Value)
				}
				if tc.restarts {
					c.Halt(bad)
				}
				c.Nodes[bad].Fault.Store(nil)
				if tc.restarts {
					c.Restart(bad)
				}
				c.WaitReady()
				c.Halt(c.Without(bad)[0]) // the group needs the node's vote and log now
				c.Do(op.Set{Key: key, Value: []byte("w")}, op.Local)
			})
		})
	}
}

// TestSimHungDiskIsNoticedAndItsNodeReplaced: the watchdog speaks, a stop ends though
// nothing can be handed over, and once the process is gone the others go on.
func TestSimHungDiskIsNoticedAndItsNodeReplaced(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(op.Set{Key: []byte("k"), Value: []byte("v")}, op.Local)
		hung := c.Leader(0)
		c.Do(clusterop.Transfer{Group: 1, To: hung}, op.Local)
		c.DoAmong([]string{hung}, op.Set{Key: []byte("k"), Value: []byte("v")}, op.Local) // it leads
		works := make(chan struct{})
		hangs := func(string) error { <-works; return nil }
		c.Nodes[hung].Fault.Store(&hangs)
		changed := make(chan op.Result, 1)
		go func() { changed <- c.At(hung, clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}, op.Local) }()
		started := time.Now()
		written := make(chan op.Result, 1)
		go func() { written <- c.At(hung, op.Set{Key: []byte("k"), Value: []byte("w")}, op.Local) }()
		time.Sleep(time.Millisecond)
		stopped := time.Now()
		short, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := c.Nodes[hung].Node.Shutdown().Drain(short); err == nil || time.Since(stopped) > 10*time.Second {
			t.Errorf("the drain of a node that hangs ended after %v with %v", time.Since(stopped), err)
		}
		res := <-written
		if !errors.Is(res.Err, op.ErrUnknownOutcome) {
			t.Errorf("a write to a hung disk: %+v, want it unknown", res)
		}
		if what := <-c.Nodes[hung].Stall; !strings.Contains(what, "replica") || time.Since(started) > 15*time.Second {
			t.Errorf("%q was found to hang after %v", what, time.Since(started))
		}
		if res := <-changed; !errors.Is(res.Err, op.ErrUnknownOutcome) {
			t.Errorf("a change of the map on a hung disk: %+v, want it unknown", res)
		}
		if err := c.Nodes[hung].Net.Close(); err != nil { // the process is gone
			t.Fatal(err)
		}
		others := c.Without(hung)
		if res := c.DoAmong(others, op.Get{Key: []byte("k")}, op.Linearizable); string(res.Value) != "w" {
			t.Errorf("read %q, want w, which the other disks have", res.Value)
		}
		c.DoAmong(others, op.Set{Key: []byte("k"), Value: []byte("x")}, op.Local)
		close(works)
		c.Nodes[hung].Fault.Store(nil)
		c.Halt(hung)
		c.Restart(hung)
		c.WaitReady()
		if res := c.Do(op.Get{Key: []byte("k")}, op.Linearizable); string(res.Value) != "x" {
			t.Errorf("read %q, want x", res.Value)
		}
		c.CheckDigests()
	})
}

// rewritingStore gives one replica's state machine other entries than its log holds.
type rewritingStore struct {
	*storage.Memory
	rewrite func(data []byte) []byte
	marks   bool // whether quarantines are remembered
}

func (s rewritingStore) OpenReplica(group, generation uint64) (*storage.Replica, error) {
	r, err := s.Memory.OpenReplica(group, generation)
	if err == nil && group == 1 {
		r.Logs = rewritingLogs{r.Logs, s.rewrite}
	}
	return r, err
}

func (s rewritingStore) Quarantine(group uint64, reason string) error {
	if !s.marks {
		return errors.New("no space left on device")
	}
	return s.Memory.Quarantine(group, reason)
}

type rewritingLogs struct {
	raft.LogStore
	rewrite func([]byte) []byte
}

func (l rewritingLogs) GetLog(index uint64, out *raft.Log) error {
	err := l.LogStore.GetLog(index, out)
	if err == nil && out.Type == raft.LogCommand {
		out.Data = l.rewrite(out.Data)
	}
	return err
}

// ofANewerProgram makes an entry that holds the word unheard-of one that this program
// cannot read.
func ofANewerProgram(data []byte) []byte {
	if !bytes.Contains(data, []byte("unheard-of")) {
		return data
	}
	var e op.EntryBuilder
	e.Add([]byte{0x94, 0, 0, 0, 0x91, 127})
	return e.Build(1, nil)
}

func TestSimReplicaThatCannotApplyLeavesService(t *testing.T) {
	for name, marks := range map[string]bool{"for good": true, "though its directory takes no mark": false} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
				key := []byte("k")
				c.Do(clusterop.Transfer{Group: 1, To: "n1"}, op.Local) // a leader applies what it proposed, not what its log holds
				c.Halt("n3")
				c.Nodes["n3"].Wrap = func(shard.Store) shard.Store {
					return rewritingStore{c.Nodes["n3"].Store, ofANewerProgram, marks}
				}
				c.Restart("n3")
				c.WaitReady()
				c.Nodes["n3"].Store.SetFull(errors.New("the disk is full")) // so the cluster puts no new replica there
				c.Do(op.Set{Key: key, Value: []byte("unheard-of")}, op.Local)
				time.Sleep(time.Second)
				check := func() {
					t.Helper()
					if got := c.ReplicaStatus("n3", 1); got.Role != "quarantined" || !strings.Contains(got.Reason, "127") {
						t.Errorf("the replica is %q, %q; want it quarantined for the code 127", got.Role, got.Reason)
					}
					if res := c.At("n3", op.Get{Key: key}, op.Local); !errors.Is(res.Err, op.ErrUnavailable) {
						t.Errorf("it answers %+v, want it to send the caller elsewhere", res)
					}
				}
				check()
				c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}, op.Local) // a new map starts what is missing
				time.Sleep(time.Second)
				check()
				for _, id := range []string{"n1", "n2"} {
					if res := c.At(id, op.Get{Key: key}, op.Local); string(res.Value) != "unheard-of" {
						t.Errorf("%s answers %+v", id, res)
					}
				}
			})
		})
	}
}
