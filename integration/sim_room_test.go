package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// TestSimLimitsFollowTheNodesMemory: a nearly full cache loses no key to splits, moves, an outage or a replacement.
func TestSimLimitsFollowTheNodesMemory(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 4)
		c.tune = func(cfg *shard.Config) { cfg.Room, cfg.SnapshotMemory = 10*mib, mib }
		c.form()
		cl, keys := c.from("n1"), 0
		fill := func(capacity int64) {
			t.Helper()
			c.settle(fmt.Sprint("room for ", capacity), func(m placement.Map) bool { return m.Capacity()/mib == capacity && len(m.Lost()) == 0 })
			time.Sleep(3 * time.Second)
			m := c.clusterMap()
			for _, r := range c.statusOf("n1").Replicas[1:] {
				if r.Limit != m.MaxBytesOf(r.Group) {
					t.Fatalf("group %d has the limit %d, want %d", r.Group, r.Limit, m.MaxBytesOf(r.Group))
				}
			}
			for ; int64(keys)*4096 < capacity*mib*85/100; keys++ {
				if _, err := cl.Set(t.Context(), fmt.Sprint("key ", keys), make([]byte, 4024)); err != nil {
					t.Fatal(err)
				}
			}
		}
		fill(8)
		c.join("n4")
		fill(10)
		c.join("n5")
		fill(13)
		c.join("n6")
		fill(16)
		if _, err := c.try(op.SetNode{Node: "n6", State: "leaving"}, op.Local); err == nil || !strings.Contains(err.Error(), "no room") {
			t.Fatalf("n6 leaves, although that evicts: %v", err)
		}
		c.do(op.SetConfig{Name: "replace-after", Value: "1m"}, op.Local)
		c.halt("n6")
		delete(c.nodes, "n6")
		time.Sleep(70 * time.Second)
		fill(16)
		c.setNode("n6", "lost")
		c.join("n6")
		fill(16)
		held := int64(0)
		for _, g := range c.clusterMap().Groups {
			r := c.replicaStatus(g.Replicas[0].Node, g.ID)
			t.Logf("group %d, %s: %d keys, %d evicted, limit %d", g.ID, r.Role, r.Keys, r.Evicted, r.Limit)
			held += r.Keys
		}
		if held != int64(keys) {
			t.Errorf("%d of %d keys are left", held, keys)
		}
	})
}

func TestSimExistingClustersKeepTheirLimits(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 1)
		c.tune = func(cfg *shard.Config) { cfg.Features.Newest = op.MemoryRules - 1 }
		c.form()
		c.tune = func(cfg *shard.Config) { cfg.Room = 10 * mib }
		for _, id := range []string{"n1", "n2", "n3"} {
			c.halt(id)
			c.restart(id)
			c.waitReady()
		}
		check := func(room, limit int64) {
			t.Helper()
			time.Sleep(3 * time.Second)
			if told, got := c.clusterMap().Nodes[0].Room, c.replicaStatus("n1", 1).Limit; told != room || got != limit {
				t.Fatalf("room %d and limit %d, want %d and %d", told, got, room, limit)
			}
		}
		check(0, op.DefaultMaxBytes)
		c.do(op.Upgrade{}, op.Local)
		check(10*mib, op.DefaultMaxBytes)
		c.do(op.SetConfig{Name: "max-bytes", Value: "auto"}, op.Local)
		check(10*mib, 5*mib)
	})
}
