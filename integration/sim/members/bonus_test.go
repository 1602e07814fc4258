package members

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
)

// TestSimTheLimitFollowsTheRoundingOfValues in both directions, and the records stay within their memory meanwhile.
func TestSimTheLimitFollowsTheRoundingOfValues(t *testing.T) {
	t.Parallel()
	const (
		room     = 32 * mib
		memory   = room / 8 * 9
		fitting  = 40<<10 - 100
		wasteful = 32 << 10 // this size is rounded up most
	)
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 1, 1)
		c.Tune = func(cfg *shard.Config) { cfg.Room = room }
		c.Form()
		c.Do(clusterop.SetConfig{Name: "maxmemory-policy", Value: "allkeys-lru"}, op.Local)
		if capacity := c.ClusterMap().Capacity(); capacity != memory {
			t.Errorf("the empty cluster has a capacity of %d, want %d", capacity, memory)
		}
		cl := c.From("n1")
		for round, step := range []struct {
			size        int
			least, most int64
		}{
			{wasteful, room, room + room/64},
			{fitting, memory - memory/32, memory},
		} {
			for i := range memory / step.size {
				if _, err := cl.Set(t.Context(), fmt.Sprint(round, ":", i), make([]byte, step.size)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Millisecond)
				if held := c.ReplicaStatus("n1", 1).MemoryHeld; held > memory+memory/32 {
					t.Fatalf("values of %d bytes take %d bytes of %d", step.size, held, memory)
				}
			}
			time.Sleep(time.Minute)
			if limit := c.ReplicaStatus("n1", 1).Limit; limit < step.least || limit > step.most {
				t.Errorf("values of %d bytes have a limit of %d, want %d to %d", step.size, limit, step.least, step.most)
			}
		}
	})
}
