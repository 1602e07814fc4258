package data

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
)

// Package cache together with witnesses, resets, quotas and compression.

func runCacheCluster(t *testing.T, witnesses int, scenario func(*testing.T, *simcluster.Cluster)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) { scenario(t, simcluster.NewCache(t, 3, witnesses, 1)) })
}

func TestSimAnOutdatedLeaseOutlivesItsLeaderBesideAWitness(t *testing.T) {
	runCacheCluster(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		const witness = 2
		cfg := cache.Config{Timeout: 5 * time.Second}
		rows, other := newRows(c, witness, cfg), newRows(c, witness, cfg)
		defer rows.Close()
		defer other.Close()
		var early sync.WaitGroup
		early.Go(func() { wantRow(t, rows, rowAfter(30*time.Second, "old"), "old", time.Minute) })
		time.Sleep(time.Second)
		if err := other.Delete(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		deleted := time.Now()
		leader := c.Leader(1)
		c.Halt(leader)
		wantRow(t, other, func(context.Context) (string, error) {
			return fmt.Sprint("after ", time.Since(deleted).Round(time.Second)), nil
		}, "after 29s", time.Minute)
		early.Wait()
		wantRow(t, rows, nil, "after 29s", atOnce)
		c.Restart(leader)
		c.AwaitWhole()
		c.CheckDigests()
	})
}

// The first lease before a reset and the first one after it must differ in their tokens.
func TestSimALoadFromBeforeAResetStoresNothing(t *testing.T) {
	runCacheCluster(t, 0, func(t *testing.T, c *simcluster.Cluster) {
		cfg := cache.Config{LoadTimeout: time.Hour}
		rows, other := newRows(c, 2, cfg), newRows(c, 2, cfg)
		defer rows.Close()
		defer other.Close()
		var loads sync.WaitGroup
		loads.Go(func() { wantRow(t, rows, rowAfter(time.Minute, "old"), "old", time.Hour) })
		time.Sleep(time.Second)
		c.CutPower("n1", "n2")
		c.Restart("n1")
		c.Restart("n2")
		time.Sleep(30 * time.Second)
		if resets := c.Resets("n1"); len(resets) != 1 {
			t.Fatalf("the resets are %v", resets)
		}
		if err := other.Delete(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		loads.Go(func() { wantRow(t, other, rowAfter(time.Minute, "new"), "new", time.Minute+atOnce) })
		time.Sleep(45 * time.Second)
		wantRow(t, rows, rowAfter(0, "a third load"), "new", time.Minute)
		loads.Wait()
		wantRow(t, rows, nil, "new", atOnce)
	})
}

func TestSimAStoredRowLeavesNoLeaseInAFullQuota(t *testing.T) {
	for name, quota := range map[string]rule.Rule{
		"it evicts":                {Prefix: "row:", MaxBytes: 1 << 20, Evict: "allkeys-lru"},
		"it evicts and compresses": {Prefix: "row:", MaxBytes: 1 << 20, Evict: "allkeys-lru", Compress: true},
		"it refuses":               {Prefix: "row:", MaxBytes: 1 << 20, Evict: "noeviction"},
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
				c.Do(clusterop.SetRule{Rule: quota}, op.Local)
				time.Sleep(3 * time.Second)
				cfg := cache.Config{Prefix: "row:"}
				rows, other := newRows(c, 0, cfg), newRows(c, 1, cfg)
				defer rows.Close()
				defer other.Close()
				row := strings.Repeat("text ", 20_000)
				for i := range 30 {
					if got, err := rows.Get(t.Context(), fmt.Sprint(i), rowAfter(0, row)); got != row || err != nil {
						t.Fatalf("row %d has %d bytes: %v", i, len(got), err)
					}
					wantRow(t, rows, rowAfter(0, row), row, atOnce)
					if err := rows.Delete(t.Context(), "k"); err != nil {
						t.Fatal(err)
					}
					rows, other = other, rows // a lease that is left delays only another process
				}
				c.CheckDigests()
			})
		})
	}
}
