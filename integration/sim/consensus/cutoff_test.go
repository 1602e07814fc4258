package consensus

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestSimLeaderCutOffTakesAndTellsNothing: from the moment that another leader has
// acknowledged a write, the old one answers no read of any kind but a local one, and
// at no time does it acknowledge a write.
func TestSimLeaderCutOffTakesAndTellsNothing(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		x, counter := []byte("{t}x"), []byte("{t}counter")
		c.Do(op.Set{Key: x, Value: []byte("1"), TTL: time.Hour.Milliseconds()}, op.Local)
		c.Do(op.Add{Key: counter, Delta: 1}, op.Local)
		old := c.Leader(1)
		others := c.Without(old)
		c.Fabric.Isolate(old)
		lost := make(chan op.Result, 1)
		go func() { lost <- c.At(old, op.Add{Key: counter, Delta: 100}, op.Local) }()
		c.DoAmong(others, op.Set{Key: x, Value: []byte("2")}, op.Local)

		slot := testhash.Hash().SlotOf(x)
		for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			for _, o := range []op.Op{
				op.Get{Key: x}, op.Stat{Key: x}, op.MGet{Keys: [][]byte{x, counter}},
				op.Scan{Cursor: op.ScanCursor(slot, nil), Last: slot, Limit: 10, Values: true},
			} {
				if res := c.At(old, o, op.Linearizable); !errors.Is(res.Err, op.ErrUnavailable) {
					t.Fatalf("%s at the leader that is cut off: %+v, want it unavailable", o.Code(), res)
				}
			}
			for _, o := range []op.Op{op.Add{Key: counter, Delta: 1000}, op.Delete{Key: x}, clusterop.SetConfig{Name: "max-bytes", Value: "2MiB"}} {
				if res := c.At(old, o, op.Local); res.Err == nil || errors.Is(res.Err, op.ErrRefused) {
					t.Fatalf("%s at the leader that is cut off: %+v, want it unavailable or unknown", o.Code(), res)
				}
			}
		}
		if res := <-lost; !errors.Is(res.Err, op.ErrUnknownOutcome) {
			t.Errorf("the write under way when the leader was cut off: %+v, want it unknown", res)
		}
		c.Fabric.HealAll()
		c.WaitReady()
		if res := c.Do(op.Get{Key: x}, op.Linearizable); string(res.Value) != "2" || res.TTL != 0 {
			t.Errorf("after healing x is %q with a TTL of %d, want 2 without", res.Value, res.TTL)
		}
		if res := c.Do(op.Get{Key: counter}, op.Linearizable); string(res.Value) != "1" {
			t.Errorf("after healing the counter is %q, want 1: nothing else was acknowledged, and no majority saw it", res.Value)
		}
		c.CheckDigests()
	})
}

// TestSimNodeThatWasCutOffDisturbsNobody: it comes back after minutes of vain
// elections, and no term ends for it.
func TestSimNodeThatWasCutOffDisturbsNobody(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Minute) // leaders are where they are to be
		type reign struct {
			leader string
			term   uint64
		}
		reigns := func() (now [2]reign) {
			for group := range now {
				leader := c.Leader(uint64(group))
				now[group] = reign{leader, c.ReplicaStatus(leader, uint64(group)).Term}
			}
			return now
		}
		away := c.Follower(0, 1)
		before := reigns()
		c.Fabric.Isolate(away)
		for i := range 120 {
			c.Do(op.Set{Key: []byte("k"), Value: fmt.Append(nil, i)}, op.Local)
			time.Sleep(time.Second)
		}
		if res := c.At(away, op.Set{Key: []byte("k")}, op.Local); !errors.Is(res.Err, op.ErrUnavailable) {
			t.Errorf("the node that is cut off says to a write: %+v, want it unavailable", res)
		}
		c.Fabric.HealAll()
		for range 120 {
			time.Sleep(time.Second)
			if now := reigns(); now != before {
				t.Fatalf("leaders and terms are %+v, were %+v", now, before)
			}
		}
		c.CheckDigests()
	})
}

// TestSimLocalReadsGoForwardThroughASnapshot reads from a replica while it is behind,
// while it is set right by a snapshot, and after that.
func TestSimLocalReadsGoForwardThroughASnapshot(t *testing.T) {
	simcluster.RunWithShortLogs(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		last := 0
		write := func(n int) {
			for range n {
				last++
				c.Do(op.Set{Key: key, Value: fmt.Append(nil, last)}, op.Local)
			}
		}
		write(1)
		behind := c.Follower(0, 1)
		seen, seenVersion, jumped := 0, uint64(0), false
		look := func() {
			t.Helper()
			res := c.At(behind, op.Get{Key: key}, op.Local)
			n, err := strconv.Atoi(string(res.Value))
			if err != nil || n < seen || res.Version < seenVersion {
				t.Fatalf("read %q of version %d after %d of version %d (%v)", res.Value, res.Version, seen, seenVersion, err)
			}
			jumped = jumped || n > seen+4*simcluster.FewEntries
			seen, seenVersion = n, res.Version
		}
		time.Sleep(time.Second)
		look()
		c.Fabric.Isolate(behind)
		for range 21 { // past what makes a snapshot and stays behind it
			write(simcluster.FewEntries / 4)
			look()
		}
		time.Sleep(2 * time.Minute)
		c.Fabric.HealAll()
		for end := time.Now().Add(time.Minute); seen < last && time.Now().Before(end); time.Sleep(time.Millisecond) {
			look()
		}
		if seen != last || !jumped {
			t.Errorf("the replica came to %d of %d, by a snapshot: %v", seen, last, jumped)
		}
		write(100)
		c.CheckDigests()
		look()
	})
}
