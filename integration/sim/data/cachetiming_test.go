package data

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// The parts of package cache that depend on time.

// newRows returns the cache of a new process at a node. It must be closed.
func newRows(c *simcluster.Cluster, node int, cfg cache.Config) *cache.Cache[string] {
	if cfg.OnError == nil {
		cfg.OnError = func(error) {}
	}
	rows, err := cache.New[string](c.T.Context(), c.From(c.Init[node].ID), cfg)
	if err != nil {
		c.T.Fatal(err)
	}
	return rows
}

func rowAfter(d time.Duration, value string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) {
		time.Sleep(d)
		return value, nil
	}
}

// wantRow reads the key "k", and fails unless it has a value after at most so long.
func wantRow(t *testing.T, rows *cache.Cache[string], load func(context.Context) (string, error), want string, within time.Duration) {
	t.Helper()
	began := time.Now()
	got, err := rows.Get(t.Context(), "k", load)
	if took := time.Since(began); got != want || err != nil || took > within {
		t.Errorf("got %q, %v after %v; want %q within %v", got, err, took, want, within)
	}
}

const atOnce = 50 * time.Millisecond

func TestSimAStaleRowServesWhileItIsRefreshedAndIfThatFails(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		cfg := cache.Config{TTL: time.Minute, Stale: time.Hour}
		rows, other := newRows(c, 0, cfg), newRows(c, 1, cfg)
		defer rows.Close()
		defer other.Close()
		wantRow(t, rows, rowAfter(0, "first"), "first", atOnce)
		time.Sleep(time.Minute)

		for range 25 {
			wantRow(t, rows, func(context.Context) (string, error) { return "", errors.New("down") }, "first", atOnce)
			time.Sleep(100 * time.Millisecond)
		}
		wantRow(t, rows, func(context.Context) (string, error) { panic("a bug") }, "first", atOnce)
		if s := rows.Stats(); s.StaleHits != 26 || s.LoadErrors != 3 || s.Errors != 3 {
			t.Errorf("%+v; want 26 stale hits, and one failed refresh per second", s)
		}
		time.Sleep(time.Second)
		wantRow(t, rows, func(context.Context) (string, error) { panic("a bug") }, "first", atOnce)
		time.Sleep(2 * time.Second)

		before := rows.Stats().Loads
		for range 10 {
			wantRow(t, rows, rowAfter(20*time.Second, "second"), "first", atOnce)
			time.Sleep(atOnce)
			wantRow(t, other, rowAfter(0, "another load"), "first", atOnce)
			time.Sleep(time.Second)
		}
		time.Sleep(15 * time.Second)
		wantRow(t, other, nil, "second", atOnce)
		if n := rows.Stats().Loads - before + other.Stats().Loads; n != 1 {
			t.Errorf("%d refreshes, want 1", n)
		}

		time.Sleep(time.Minute)
		gone := func(context.Context) (string, error) { return "", cache.ErrNotFound }
		wantRow(t, rows, gone, "second", atOnce)
		time.Sleep(time.Second)
		if got, err := rows.Get(t.Context(), "k", nil); !errors.Is(err, cache.ErrNotFound) {
			t.Errorf("got %q, %v after a refresh that found no row", got, err)
		}
	})
}

func TestSimReadsBypassAClusterThatIsDown(t *testing.T) {
	for name, deadline := range map[string]time.Duration{"patient callers": time.Hour, "callers with less time than the cache": 200 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
				rows := newRows(c, 0, cache.Config{})
				defer rows.Close()
				wantRow(t, rows, rowAfter(0, "cached"), "cached", atOnce)
				c.Fabric.Isolate(c.Init[0].ID)
				time.Sleep(500 * time.Millisecond)

				began := time.Now()
				for got := ""; got != "loaded"; {
					ctx, cancel := context.WithTimeout(t.Context(), deadline)
					got, _ = rows.Get(ctx, "k", rowAfter(0, "loaded"))
					cancel()
					if time.Since(began) > 1500*time.Millisecond {
						t.Fatal("the loader is not called after a short wait")
					}
				}
				for range 20 {
					wantRow(t, rows, rowAfter(0, "loaded"), "loaded", 0)
					time.Sleep(time.Second)
				}
				if _, err := rows.Get(t.Context(), "k", nil); !errors.Is(err, client.ErrUnavailable) {
					t.Errorf("a read without a loader: %v", err)
				}
				began = time.Now()
				for _, err := range []error{rows.Delete(t.Context(), "k"), rows.Set(t.Context(), "other", ""), rows.Clear(t.Context(), "k")} {
					if !errors.Is(err, client.ErrUnavailable) || time.Since(began) > 0 {
						t.Errorf("a write without the cluster: %v after %v", err, time.Since(began))
					}
				}

				c.Fabric.HealAll()
				time.Sleep(5 * time.Second)
				wantRow(t, rows, rowAfter(0, "loaded"), "cached", atOnce)
			})
		})
	}
}

func TestSimEachWriteFindsAnOutageAsQuicklyAsARead(t *testing.T) {
	for name, write := range map[string]func(context.Context, *cache.Cache[string]) error{
		"Set":    func(ctx context.Context, rows *cache.Cache[string]) error { return rows.Set(ctx, "k", "") },
		"Delete": func(ctx context.Context, rows *cache.Cache[string]) error { return rows.Delete(ctx, "k") },
		"Clear":  func(ctx context.Context, rows *cache.Cache[string]) error { return rows.Clear(ctx, "k") },
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
				rows := newRows(c, 0, cache.Config{})
				defer rows.Close()
				c.Fabric.Isolate(c.Init[0].ID)
				time.Sleep(500 * time.Millisecond)
				began := time.Now()
				err := write(t.Context(), rows)
				if took := time.Since(began); err == nil || took > time.Second+atOnce {
					t.Errorf("%v after %v", err, took)
				}
				c.Fabric.HealAll()
				time.Sleep(5 * time.Second)
				if err := write(t.Context(), rows); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestSimTheLoadAfterADeleteBeginsWhenTheOldOneHasEnded(t *testing.T) {
	t.Run("alone", func(t *testing.T) { deleteDuringALoad(t, false) })
	t.Run("after a write", func(t *testing.T) { deleteDuringALoad(t, true) })
}

func deleteDuringALoad(t *testing.T, writesFirst bool) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		rows, other := newRows(c, 0, cache.Config{}), newRows(c, 1, cache.Config{})
		defer rows.Close()
		defer other.Close()
		third := newRows(c, 2, cache.Config{})
		defer third.Close()
		var early sync.WaitGroup
		early.Go(func() { wantRow(t, rows, rowAfter(30*time.Second, "old"), "old", time.Minute) })
		time.Sleep(time.Second)
		early.Go(func() { wantRow(t, rows, rowAfter(0, "another load"), "old", time.Minute) })
		time.Sleep(200 * time.Millisecond)
		if writesFirst {
			if err := other.Set(t.Context(), "k", "written"); err != nil {
				t.Fatal(err)
			}
			wantRow(t, third, rowAfter(0, "loaded"), "written", atOnce)
		}
		if err := other.Delete(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		deleted := time.Now()
		load := func(context.Context) (string, error) {
			return fmt.Sprint("after ", time.Since(deleted).Round(time.Second)), nil
		}
		for _, process := range []*cache.Cache[string]{rows, other, third} {
			early.Go(func() { wantRow(t, process, load, "after 29s", 29*time.Second) })
		}
		early.Wait()
		if n := rows.Stats().Loads + other.Stats().Loads + third.Stats().Loads; n != 2 {
			t.Errorf("%d loads, want 2", n)
		}
	})
}

func TestSimALongLoadStaysTheOnlyOneThroughAFailover(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		leader := c.Leader(1)
		var all sync.WaitGroup
		var loads atomic.Int64
		for node := range c.Init {
			if c.Init[node].ID == leader {
				continue
			}
			rows := newRows(c, node, cache.Config{Timeout: 3 * time.Second})
			defer rows.Close()
			for i := range 10 {
				all.Go(func() {
					time.Sleep(time.Duration(i) * 3 * time.Second)
					wantRow(t, rows, func(context.Context) (string, error) {
						time.Sleep(30 * time.Second)
						return fmt.Sprint("load ", loads.Add(1)), nil
					}, "load 1", 31*time.Second)
				})
			}
		}
		time.Sleep(10 * time.Second)
		c.Halt(leader)
		all.Wait()
		c.Restart(leader)
	})
}

func TestSimOthersLoadWhenTheHolderIsGone(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		rows := newRows(c, 0, cache.Config{LoadTimeout: 10 * time.Second})
		defer rows.Close()
		c.Do(op.ClaimLoads{Loads: []op.Load{{Key: []byte("k")}}, Owner: 1, TTL: 6000}, op.Local)
		wantRow(t, rows, rowAfter(0, "loaded"), "loaded", 6*time.Second+10*atOnce)

		hangs := make(chan struct{})
		defer close(hangs)
		_, err := rows.Get(t.Context(), "hangs", func(context.Context) (string, error) {
			<-hangs
			return "", nil
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a loader that ignores its context: %v", err)
		}
		began := time.Now()
		if got, err := rows.Get(t.Context(), "hangs", rowAfter(0, "next")); got != "next" || time.Since(began) > atOnce {
			t.Errorf("the next read gets %q, %v after %v", got, err, time.Since(began))
		}
	})
}

func TestSimALoadOutlivesItsFirstCaller(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		rows := newRows(c, 0, cache.Config{})
		defer rows.Close()
		first, leave := context.WithTimeout(t.Context(), time.Second)
		defer leave()
		go rows.Get(first, "k", func(ctx context.Context) (string, error) {
			time.Sleep(3 * time.Second)
			return "first load", ctx.Err()
		})
		time.Sleep(500 * time.Millisecond)
		wantRow(t, rows, rowAfter(0, "another load"), "first load", 3*time.Second)
	})
}

func TestSimWaitersGetARowThatExpiresAtOnce(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		var all sync.WaitGroup
		defer all.Wait()
		for node := range c.Init {
			rows := newRows(c, node, cache.Config{TTL: time.Nanosecond})
			t.Cleanup(rows.Close)
			for i := range 20 {
				all.Go(func() {
					time.Sleep(time.Duration(i) * 30 * time.Millisecond)
					wantRow(t, rows, rowAfter(300*time.Millisecond, "row"), "row", 3*time.Second)
				})
			}
		}
	})
}
