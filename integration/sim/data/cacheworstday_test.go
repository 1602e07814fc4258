package data

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Package cache beside slow, missing and failing rows, and in outages.

func TestSimNobodyWaitsForMoreThanTwoLoadsThatStoreNothing(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"}, op.Local)
		time.Sleep(time.Second)
		c.Do(op.Set{Key: []byte("filler"), Value: make([]byte, 700<<10), Protect: true}, op.Local)
		for name, load := range map[string]func(context.Context) (string, error){
			"full":    func(context.Context) (string, error) { return strings.Repeat("v", 500<<10), nil },
			"missing": func(context.Context) (string, error) { return "", cache.ErrNotFound },
			"failing": func(context.Context) (string, error) { return "", errors.New("down") },
			"huge":    func(context.Context) (string, error) { return strings.Repeat("v", op.MaxValueLimit+1), nil },
		} {
			var all sync.WaitGroup
			for process := range 6 {
				rows := newRows(c, process%3, cache.Config{Prefix: name, Codec: cache.Raw{}})
				t.Cleanup(rows.Close)
				for caller := range 2 {
					all.Go(func() {
						time.Sleep(time.Duration(caller*process) * 300 * time.Millisecond)
						began := time.Now()
						_, _ = rows.Get(t.Context(), "k", func(ctx context.Context) (string, error) {
							time.Sleep(time.Second)
							return load(ctx)
						})
						if took := time.Since(began); took > 2*time.Second+atOnce {
							t.Errorf("%s: a caller has waited for %v", name, took)
						}
					})
				}
			}
			all.Wait()
		}
	})
}

// Each load is outdated, so none stores its row.
func TestSimProcessesShareOneLoadOfARowThatKeepsChanging(t *testing.T) {
	for name, loadErr := range map[string]error{"present": nil, "missing": cache.ErrNotFound} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { readChangingRow(t, c, loadErr) })
		})
	}
}

func readChangingRow(t *testing.T, c *simcluster.Cluster, loadErr error) {
	var row rowModel
	var running atomic.Int64
	load := func(context.Context) (string, error) {
		defer running.Add(-1)
		n := running.Add(1)
		if n > 1 {
			t.Errorf("%d loads at once", n)
		}
		version := row.committed.Load()
		time.Sleep(time.Second)
		return fmt.Sprintf("%09d", version), loadErr
	}
	end := time.Now().Add(10 * time.Second)
	var all sync.WaitGroup
	for caller := range 12 {
		rows := newRows(c, caller%3, cache.Config{})
		t.Cleanup(rows.Close)
		all.Go(func() {
			for time.Now().Before(end) {
				time.Sleep(time.Duration(1+caller) * 70 * time.Millisecond)
				oldest := fmt.Sprintf("%09d", row.invalidated.Load())
				began := time.Now()
				got, err := rows.Get(t.Context(), "k", load)
				took := time.Since(began)
				if !errors.Is(err, loadErr) || err == nil && got < oldest || took > 2*time.Second+4*atOnce {
					t.Errorf("got %q, %v after %v; want at least %q, or %v, after two loads", got, err, took, oldest, loadErr)
				}
			}
		})
	}
	for time.Now().Before(end.Add(4 * time.Second)) {
		version := row.committed.Add(1)
		c.Do(op.Delete{Key: []byte("k")}, op.Local)
		row.invalidated.Store(version)
		time.Sleep(10 * time.Millisecond)
	}
	all.Wait()
}

func TestSimASharedResultNeedsItsLeaseAndSpareRoom(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "4MiB"}, op.Local)
		time.Sleep(time.Second)
		loads := []op.Load{{Key: []byte("k")}}
		token := c.Do(op.ClaimLoads{Loads: loads, Owner: 1, TTL: 6000, Lasting: true}, op.Local).Items[0].Version
		shared := c.Do(op.ShareLoads{Results: []op.LoadResult{
			{Key: []byte("k"), Token: token, Data: []byte("row")},
			{Key: []byte("k"), Token: token + 1, Data: []byte("of another lease")},
			{Key: []byte("k"), Token: token, Data: make([]byte, 300<<10)},
			{Key: []byte("unclaimed"), Data: []byte("of no lease")},
		}}, op.Local)
		if shared.Number != 1 {
			t.Errorf("%d results are kept, want 1", shared.Number)
		}
		want := func(since uint64, data string) {
			t.Helper()
			_, got := c.Do(op.WatchLoads{Loads: loads, Tokens: []uint64{0}, Since: []uint64{since}}, op.Fresh).Items[0].SharedResult()
			if string(got) != data {
				t.Errorf("since %d: got %.20q, want %q", since, got, data)
			}
		}
		c.Do(op.Delete{Key: []byte("k")}, op.Local)
		want(token, "row")
		want(token+1, "")
		want(0, "")
		time.Sleep(3 * time.Second)
		want(token, "")
	})
}

func TestSimOneProcessTakesOverFromADeadOne(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(op.ClaimLoads{Loads: []op.Load{{Key: []byte("k")}}, Owner: 1, TTL: 6000, Lasting: true}, op.Local)
		var loads atomic.Int64
		var all sync.WaitGroup
		for process := range 6 {
			rows := newRows(c, process%3, cache.Config{})
			defer rows.Close()
			all.Go(func() {
				wantRow(t, rows, func(context.Context) (string, error) {
					time.Sleep(time.Second)
					return fmt.Sprint("load ", loads.Add(1)), nil
				}, "load 1", 8*time.Second)
			})
		}
		all.Wait()
	})
}

func TestSimARowThatIsSlowerThanItsCallersIsStored(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		cl := c.From(c.Init[0].ID)
		rows := newRows(c, 0, cache.Config{Codec: cache.Raw{}})
		defer rows.Close()
		request, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var callers sync.WaitGroup
		callers.Go(func() {
			_, _ = rows.Get(request, "Get", func(ctx context.Context) (string, error) {
				time.Sleep(20 * time.Second)
				return "slow", ctx.Err()
			})
		})
		_, _ = cl.GetOrLoad(request, "GetOrLoad", client.Loader{Load: func(context.Context) ([]byte, error) {
			time.Sleep(20 * time.Second)
			return []byte("slow"), nil
		}})
		callers.Wait()
		time.Sleep(20 * time.Second)
		for _, key := range []string{"Get", "GetOrLoad"} {
			if got, err := rows.Get(t.Context(), key, nil); got != "slow" {
				t.Errorf("%s has stored %q, %v", key, got, err)
			}
		}
	})
}

func TestSimGetOrLoadCancelsALoaderBeforeAnotherOneMayBegin(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		others := c.Without(c.Leader(1))
		var first context.Context
		var cutOff sync.WaitGroup
		cutOff.Go(func() {
			_, err := c.From(others[0]).GetOrLoad(t.Context(), "k", client.Loader{Load: func(ctx context.Context) ([]byte, error) {
				first = ctx
				<-ctx.Done()
				return nil, ctx.Err()
			}})
			if !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("the caller that is cut off gets %v", err)
			}
		})
		time.Sleep(11 * time.Second)
		synctest.Wait()
		if first.Err() != nil {
			t.Error("the loader was cancelled while it had its lease")
		}
		c.Fabric.Isolate(others[0])
		v, err := c.From(others[1]).GetOrLoad(t.Context(), "k", client.Loader{Load: func(context.Context) ([]byte, error) {
			return fmt.Append(nil, first.Err()), nil
		}})
		if string(v.Bytes) != context.Canceled.Error() {
			t.Errorf("the second loader found the first one's context at %q, %v", v.Bytes, err)
		}
		cutOff.Wait()
		c.Fabric.HealAll()
	})
}

func TestSimRowsThatNeedEachOtherFailInTwoProcesses(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		var all sync.WaitGroup
		for process, key := range []string{"a", "b"} {
			rows := newRows(c, process, cache.Config{})
			defer rows.Close()
			var get func(ctx context.Context, key string) (string, error)
			get = func(ctx context.Context, key string) (string, error) {
				return rows.Get(ctx, key, func(ctx context.Context) (string, error) {
					time.Sleep(atOnce)
					return get(ctx, map[string]string{"a": "b", "b": "a"}[key])
				})
			}
			all.Go(func() {
				began := time.Now()
				_, err := get(t.Context(), key)
				if !strings.Contains(fmt.Sprint(err), "need each other") || time.Since(began) > time.Second {
					t.Errorf("got %v after %v", err, time.Since(began))
				}
			})
		}
		all.Wait()
	})
}

func TestSimLoadersOfSeveralProcessesShareASlowParent(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		var loads atomic.Int64
		var all sync.WaitGroup
		for process := range 3 {
			rows := newRows(c, process, cache.Config{})
			defer rows.Close()
			all.Go(func() {
				_, _ = rows.GetMany(t.Context(), []string{fmt.Sprint("a", process), fmt.Sprint("b", process)}, func(ctx context.Context, _ []string) (map[string]string, error) {
					_, err := rows.Get(ctx, "parent", func(context.Context) (string, error) {
						loads.Add(1)
						time.Sleep(20 * time.Second)
						return "", nil
					})
					return nil, err
				})
			})
		}
		all.Wait()
		if loads.Load() != 1 {
			t.Errorf("%d loads of the parent, want 1", loads.Load())
		}
	})
}

// The pages have no limit, so their loaders must not free the users from theirs.
func TestSimALimitBoundsTheLoadersOfSeveralCaches(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		limit := cache.NewLimit(3)
		pages := newRows(c, 0, cache.Config{Prefix: "page:"})
		users := newRows(c, 0, cache.Config{Prefix: "user:", Limit: limit})
		teams := newRows(c, 0, cache.Config{Prefix: "team:", Limit: limit})
		defer pages.Close()
		defer users.Close()
		defer teams.Close()
		var running atomic.Int64
		query := func(context.Context) (string, error) {
			defer running.Add(-1)
			if n := running.Add(1); n > 3 {
				t.Errorf("%d queries at once", n)
			}
			time.Sleep(100 * time.Millisecond)
			return "row", nil
		}
		var all sync.WaitGroup
		for i := range 50 {
			key := fmt.Sprint(i)
			loadUser := func(ctx context.Context) (string, error) {
				_, _ = query(ctx)
				return teams.Get(ctx, key, query)
			}
			all.Go(func() {
				time.Sleep(atOnce) // so that it queues behind the loaders that need it
				_, _ = teams.Get(t.Context(), key, query)
			})
			all.Go(func() {
				got, err := pages.Get(t.Context(), key, func(ctx context.Context) (string, error) { return users.Get(ctx, key, loadUser) })
				if got != "row" {
					t.Errorf("got %q, %v", got, err)
				}
			})
		}
		all.Wait()
	})
}

func TestSimALocalCopyServesWhileClusterAndDatabaseAreDown(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		rows := newRows(c, 0, cache.Config{Near: true, TTL: time.Minute, Stale: time.Hour})
		other := newRows(c, 1, cache.Config{})
		defer rows.Close()
		defer other.Close()
		errDown := errors.New("the database is down")
		down := func(context.Context) (string, error) { return "", errDown }
		wantError := func(why string) {
			t.Helper()
			if got, err := rows.Get(t.Context(), "k", down); !errors.Is(err, errDown) {
				t.Errorf("%s: got %q, %v", why, got, err)
			}
		}
		fill := func() {
			c.Fabric.HealAll()
			time.Sleep(10 * time.Second)
			wantRow(t, rows, rowAfter(0, "cached"), "cached", atOnce)
			wantRow(t, rows, nil, "cached", atOnce)
		}
		cut := func() {
			c.Fabric.Isolate(c.Init[0].ID)
			time.Sleep(2 * time.Minute)
		}
		fill()
		cut()
		wantRow(t, rows, down, "cached", time.Second+atOnce)
		wantRow(t, rows, rowAfter(10*time.Second, "newer"), "cached", time.Second)
		time.Sleep(10 * time.Second)
		wantRow(t, rows, down, "newer", 0)
		wantRow(t, rows, rowAfter(0, "newest"), "newest", 0)
		if s := rows.Stats(); s.LocalCopies != 3 {
			t.Errorf("%+v, want 3 local copies", s)
		}
		_ = rows.Delete(t.Context(), "k")
		wantError("after a delete that has failed")

		fill()
		cut()
		if err := other.Delete(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		c.Fabric.HealAll()
		time.Sleep(10 * time.Second)
		cut()
		wantError("after a delete during an earlier outage")
		c.Fabric.HealAll()
	})
}

// Each request waits in the process for longer than Timeout, while the cluster answers all the time.
func TestSimALongQueueIsNoOutage(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		rows := newRows(c, 0, cache.Config{Codec: cache.Raw{}})
		defer rows.Close()
		wantRow(t, rows, rowAfter(0, "cached"), "cached", atOnce)
		for _, node := range c.Without("") {
			c.Fabric.SetNodeDelay(node, 50*time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		keys := make([]string, 30*op.MaxKeys)
		for i := range keys {
			keys[i] = fmt.Sprint(i)
		}
		var callers sync.WaitGroup
		began := time.Now()
		for part := range slices.Chunk(keys, op.MaxKeys) {
			callers.Go(func() {
				_, _ = rows.GetMany(t.Context(), part, func(context.Context, []string) (map[string]string, error) { return nil, nil })
			})
		}
		wantRow(t, rows, rowAfter(0, "loaded"), "cached", time.Minute)
		callers.Wait()
		if s := rows.Stats(); s.Bypasses != 0 || s.Errors != 0 || time.Since(began) < 2*time.Second {
			t.Errorf("%+v after %v; want a queue without errors", s, time.Since(began))
		}
	})
}

// The lock lasts for longer than Timeout, as that of a large invalidation can.
func TestSimALockedKeyIsNoOutage(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		rows := newRows(c, 0, cache.Config{})
		defer rows.Close()
		lock := txnop.LockPrefixes{Slots: []uint16{0}, ID: 1, Prefixes: [][]byte{[]byte("locked:")}}
		if res := c.Do(lock, op.Local); res.Err != nil {
			t.Fatal(res.Err)
		}
		time.Sleep(2 * time.Second)
		var callers sync.WaitGroup
		callers.Go(func() { _, _ = rows.Get(t.Context(), "locked:row", rowAfter(0, "loaded")) })
		callers.Go(func() {
			if err := rows.Delete(t.Context(), "locked:other"); err != nil {
				t.Errorf("a delete that has to wait for the lock: %v", err)
			}
		})
		time.Sleep(1500 * time.Millisecond)
		if err := rows.Set(t.Context(), "k", "set"); err != nil {
			t.Errorf("a write beside the lock: %v", err)
		}
		callers.Wait()
		if got, err := rows.Get(t.Context(), "locked:row", nil); got != "loaded" {
			t.Errorf("the row under the lock is stored as %q, %v", got, err)
		}
	})
}
