package data

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
)

func TestSimExpiredKeysAreRemovedOnEveryReplica(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		for i := range 2000 {
			c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: []byte("v"), TTL: 60_000}, op.Local)
		}
		c.Do(op.Set{Key: []byte("stays"), Value: []byte("v")}, op.Local)
		time.Sleep(70 * time.Second)
		for _, m := range c.Init {
			if got := c.ReplicaStatus(m.ID, 1).Keys; got != 1 {
				t.Errorf("%s holds %d keys, want 1", m.ID, got)
			}
		}
		c.CheckDigests()
	})
}

func TestSimReadsHideWhatHasExpired(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		c.Do(op.Set{Key: key, Value: []byte("v"), TTL: 1000}, op.Local)
		time.Sleep(500 * time.Millisecond)
		if res := c.Do(op.Get{Key: key}, op.Linearizable); !res.Found || res.TTL < 400 || res.TTL > 600 {
			t.Errorf("after half its life: %+v", res)
		}
		time.Sleep(501 * time.Millisecond)
		for _, m := range c.Init {
			if res := c.At(m.ID, op.Get{Key: key}, op.Local); res.Found {
				t.Errorf("%s shows the key past its deadline", m.ID)
			}
		}
	})
}

func TestSimSettingsReachEveryGroup(t *testing.T) {
	simcluster.Run(t, 3, func(t *testing.T, c *simcluster.Cluster) {
		for i := range 3000 {
			c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: make([]byte, 2000)}, op.Local)
		}
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"}, op.Local)
		time.Sleep(5 * time.Second)
		for _, m := range c.Init {
			for _, g := range c.ClusterMap().Groups {
				if r := c.ReplicaStatus(m.ID, g.ID); r.Bytes > 1<<20 || r.Keys == 0 {
					t.Errorf("%s group %d: %d bytes, %d keys; want at most 1 MiB and some", m.ID, g.ID, r.Bytes, r.Keys)
				}
			}
		}
		c.CheckDigests()
		res := c.At("n1", clusterop.SetConfig{Name: "max-bytes", Value: "7"}, op.Local)
		if !errors.Is(res.Err, op.ErrRefused) || !strings.Contains(res.Err.Error(), "max-bytes") {
			t.Errorf("a limit of 7 bytes: %v, want it refused by name", res.Err)
		}
		c.Do(clusterop.SetConfig{Name: "max-value-bytes", Value: "100"}, op.Local)
		time.Sleep(time.Second)
		res = c.At("n1", op.Set{Key: []byte("k"), Value: make([]byte, 101)}, op.Local)
		if !errors.Is(res.Err, op.ErrRefused) {
			t.Errorf("a value over the limit: %v, want refused", res.Err)
		}
	})
}

func TestSimTouchesKeepUsedKeys(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"}, op.Local)
		time.Sleep(time.Second)
		used := []byte("used")
		c.Do(op.Set{Key: used, Value: make([]byte, 1000)}, op.Local)
		follower := "n1"
		if c.Leader(1) == follower {
			follower = "n2"
		}
		time.Sleep(time.Second) // writes cost no time here: without it, a follower can be many behind
		for i := range 5000 {   // five times what the group holds
			c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: make([]byte, 1000)}, op.Local)
			if i%50 == 49 {
				if res := c.At(follower, op.Get{Key: used}, op.Local); !res.Found {
					t.Fatalf("the key in use was evicted after %d writes", i)
				}
				time.Sleep(10 * time.Millisecond)
			}
		}
		if res := c.At(follower, op.Get{Key: []byte("k0")}, op.Local); res.Found {
			t.Error("a key nobody used was kept")
		}
		c.CheckDigests()
	})
}

// TestSimWhatIsReadOnceDisplacesNothingElse: with two queues, a key that was read at a follower stays while many others come and go.
func TestSimWhatIsReadOnceDisplacesNothingElse(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"}, op.Local)
		time.Sleep(5 * time.Second)
		c.Do(clusterop.SetConfig{Name: "eviction", Value: "s3-fifo"}, op.Local)
		time.Sleep(5 * time.Second)
		write := func(first, last int) {
			for i := first; i < last; i++ {
				c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: make([]byte, 1000)}, op.Local)
			}
			time.Sleep(time.Second)
		}
		write(0, 800)
		if res := c.At("n2", op.Get{Key: []byte("k7")}, op.Local); !res.Found {
			t.Fatal("a key is gone before the group is full")
		}
		time.Sleep(time.Second)
		write(800, 5000)
		for key, want := range map[string]bool{"k7": true, "k8": false, "k4999": true} {
			if res := c.At("n2", op.Get{Key: []byte(key)}, op.Local); res.Found != want {
				t.Errorf("%s is there: %v, want %v", key, res.Found, want)
			}
		}
		c.CheckDigests()
	})
}

func TestSimLateNodeCatchesUpFromASnapshot(t *testing.T) {
	simcluster.RunWithShortLogs(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Halt("n3")
		for i := range 8 * simcluster.FewEntries { // past several snapshots and what the log keeps behind them
			c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i%500), Value: fmt.Append(nil, i)}, op.Local)
			if i%100 == 0 {
				time.Sleep(5 * time.Second)
			}
		}
		time.Sleep(2 * time.Minute)
		c.Restart("n3")
		c.WaitReady()
		c.CheckDigests()
	})
}

func TestSimWrongRequestsAreRefusedByName(t *testing.T) {
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		m := c.ClusterMap()
		for name, tc := range map[string]struct {
			op    op.Op
			field string
		}{
			"keys of two groups":   {op.MGet{Keys: [][]byte{workload.KeyOf(m, 1), workload.KeyOf(m, 2)}}, "keys"},
			"internal operation":   {groupop.Sweep{Limit: 1}, "code"},
			"group unknown":        {clusterop.Transfer{Group: 99}, "group"},
			"setting unknown":      {clusterop.SetConfig{Name: "colour", Value: "red"}, "colour"},
			"cluster of another":   {clusterop.Hello{Cluster: "other"}, "cluster"},
			"empty key":            {op.Get{}, "key"},
			"whole ring in a scan": {op.Scan{Cursor: op.ScanCursor(0, nil), Last: op.Slots - 1, Limit: 1}, "keys"},
		} {
			res := c.At("n1", tc.op, op.Local)
			if !errors.Is(res.Err, op.ErrRefused) || !strings.Contains(res.Err.Error(), tc.field) {
				t.Errorf("%s: %v; want a refusal that names %s", name, res.Err, tc.field)
			}
		}
	})
}
