package members

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// Nodes that join one by one below feature level 61 leave the groups scattered.
func TestSimAnUpgradedClusterGathersOnCopysets(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 8)
		features := shard.Features{Newest: compat.Oldest}
		c.Tune = func(cfg *shard.Config) {
			cfg.Room = 32 * mib
			cfg.SnapshotMemory = mib
			cfg.Features = features
		}
		c.Form()
		c.WriteKeys(200)
		for i := 4; i <= 6; i++ {
			id := fmt.Sprint("n", i)
			c.Join(id)
			c.Init = append(c.Init, shard.Member{ID: id, Peer: id})
			c.Settle("the join", func(m placement.Map) bool { return len(m.Nodes) == i })
		}
		features = shard.Features{}
		c.RestartAll()
		time.Sleep(10 * time.Second)
		before := c.ClusterMap()
		if placement.SharingPairs(before) <= 6 {
			t.Fatal("the groups are on two copysets before the upgrade")
		}
		stop := sync.OnceFunc(c.Writing())
		defer stop()
		c.Do(clusterop.Upgrade{}, op.Local)
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
			m := c.ClusterMap()
			before.Bonus = min(before.Bonus, m.Bonus) // it follows the writes
			before = before.WithLimits()
			if m.Capacity() < before.Capacity() || time.Now().After(deadline) {
				t.Fatalf("%d pairs share a group, and the capacity has gone from %d to %d", placement.SharingPairs(m), before.Capacity(), m.Capacity())
			}
			if placement.SharingPairs(m) == 6 && !simcluster.Changing(m) {
				break
			}
		}
		awaitLeaders(c, "after the moves", 15*time.Second, 2)
		stop()
		c.CheckKeys(200)
		for _, g := range c.ClusterMap().Groups {
			c.CheckDigestsAt(g.ID, g.Warm())
		}
	})
}
