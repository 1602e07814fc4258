package members

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/shard"
)

// TestSimLimitsFollowTheNodesMemory: a nearly full cache loses no key to splits, moves, an outage or a replacement.
func TestSimLimitsFollowTheNodesMemory(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 4)
		c.Tune = func(cfg *shard.Config) { cfg.Room, cfg.SnapshotMemory = 8*mib, mib }
		c.Form()
		cl, keys := c.From("n1"), 0
		fill := func(capacity int64) {
			t.Helper()
			await(c, fmt.Sprint("room for ", capacity), func(m placement.Map) bool {
				return (m.Capacity()+mib/2)/mib == capacity && len(m.Lost()) == 0 // shares follow the data, which is not quite even
			})
			time.Sleep(3 * time.Second)
			m := c.ClusterMap()
			for _, r := range c.StatusOf("n1").Replicas[1:] {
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
		c.Join("n4")
		fill(11)
		c.Join("n5")
		fill(13)
		c.Join("n6")
		fill(16)
		if _, err := c.Try(clusterop.SetNode{Node: "n6", State: "leaving"}, op.Local); err == nil || !strings.Contains(err.Error(), "no room") {
			t.Fatalf("n6 leaves, although that evicts: %v", err)
		}
		c.Do(clusterop.SetConfig{Name: "replace-after", Value: "1m"}, op.Local)
		c.Halt("n6")
		delete(c.Nodes, "n6")
		time.Sleep(70 * time.Second)
		fill(16)
		c.SetNode("n6", "lost")
		c.Join("n6")
		fill(16)
		held := int64(0)
		for _, g := range c.ClusterMap().Groups {
			r := c.ReplicaStatus(g.Replicas[0].Node, g.ID)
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
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		c.Form()
		c.Tune = func(cfg *shard.Config) { cfg.Room = 10 * mib }
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Halt(id)
			c.Restart(id)
			c.WaitReady()
		}
		check := func(room, limit int64) {
			t.Helper()
			time.Sleep(3 * time.Second)
			if told, got := c.ClusterMap().Nodes[0].Room, c.ReplicaStatus("n1", 1).Limit; told != room || got != limit {
				t.Fatalf("room %d and limit %d, want %d and %d", told, got, room, limit)
			}
		}
		check(10*mib, op.DefaultMaxBytes)
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "auto"}, op.Local)
		check(10*mib, 10*mib)
	})
}

// TestSimFullClusterWithHashTagsGrows: the memory and a quota are full, and two hash tags have much of them.
func TestSimFullClusterWithHashTagsGrows(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		c.Tune = func(cfg *shard.Config) {
			cfg.MaxMemory = 16 * mib
			cfg.Standalone = true
		}
		c.Form()
		c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "quota:", MaxBytes: 3 * mib}}, op.Local)
		cl := c.From("n1")
		for _, part := range []struct {
			prefix string
			keys   int
		}{{"plain:", 600}, {"{tag}:", 250}, {"quota:", 100}, {"quota:{jobs}:", 150}} {
			for i := range part.keys {
				if _, err := cl.Set(t.Context(), fmt.Sprint(part.prefix, i), make([]byte, 16<<10)); err != nil {
					t.Fatal(err)
				}
			}
		}
		time.Sleep(time.Second)
		before := c.ReplicaStatus("n1", 1)
		if before.Bytes < 16*mib-32<<10 {
			t.Fatalf("the group has only %d bytes", before.Bytes)
		}
		c.Join("n4")
		c.Settle("more room", func(m placement.Map) bool { return m.Capacity() > 19*mib })
		time.Sleep(3 * time.Second)
		var keys int64
		for _, g := range c.ClusterMap().Groups {
			keys += c.ReplicaStatus(g.Replicas[0].Node, g.ID).Keys
		}
		if keys != before.Keys {
			t.Errorf("%d of %d keys are left", keys, before.Keys)
		}
	})
}

func TestSimReplicasCanBeRaised(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 3)
		c.Tune = func(cfg *shard.Config) {
			cfg.Replicas = 1
			cfg.MaxMemory = 4 * mib
		}
		c.Form()
		for i := range 100 {
			c.Do(op.Set{Key: fmt.Append(nil, i), Value: make([]byte, 64<<10)}, op.Local)
		}
		refused := func(value, want string) {
			t.Helper()
			if _, err := c.Try(clusterop.SetConfig{Name: "replicas", Value: value}, op.Local); err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("replicas %s: %v, want %q", value, err, want)
			}
		}
		refused("2", "must be 1, 3, 5 or 7")
		refused("3", "no room")
		c.Do(clusterop.SetConfig{Name: "maxmemory", Value: "12MiB"}, op.Local)
		c.Do(clusterop.SetConfig{Name: "replicas", Value: "3"}, op.Local)
		c.Settle("three replicas", func(m placement.Map) bool {
			return len(m.Replicas("n1"))+len(m.Replicas("n2"))+len(m.Replicas("n3")) == 9
		})
		c.Halt("n3")
		for i := range 100 {
			if !c.Do(op.Get{Key: fmt.Append(nil, i)}, op.Linearizable).Found {
				t.Fatalf("key %d is gone", i)
			}
		}
	})
}

func TestSimMasterIsANodeWithReplicas(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 5, 1)
		c.Tune = func(cfg *shard.Config) { cfg.Standalone = true }
		c.Form()
		c.SetNode("n1", "leaving")
		c.Settle("n1 is empty", func(m placement.Map) bool { return len(m.Replicas("n1")) == 0 })
		c.SetNode("n1", "member")
		c.Settle("n1 votes", func(m placement.Map) bool { return len(m.Voters()) == 5 })
		master := func() string {
			for _, id := range []string{"n1", "n2", "n3", "n4", "n5"} {
				if c.ReplicaStatus(id, 0).Role == "leader" {
					return id
				}
			}
			return ""
		}
		old := master()
		c.Halt(old) // n1 is the first candidate
		time.Sleep(2 * time.Second)
		c.Restart(old)
		time.Sleep(30 * time.Second)
		if m := c.ClusterMap(); len(m.Groups) != 1 || len(m.Replicas(master())) == 0 {
			t.Errorf("%s is the master, and the groups are %v", master(), m.Groups)
		}
	})
}
