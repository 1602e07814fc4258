package integration

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

var memoryCapFlag = flag.String("memory-cap", "", "run all cases of TestNodesStayWithinTheirMemory, with `SIZE` for each node")

// TestNodesStayWithinTheirMemory fills a cache, and has it take snapshots during large writes. Then a node is killed and starts again. Alone, it
// replays its log. In a cluster, it gets snapshots while it still has its old records.
func TestNodesStayWithinTheirMemory(t *testing.T) {
	short.Skip(t)
	const wasteful = 32 << 10 // Go rounds this size up most
	cases := []cappedLoad{
		{name: "large", nodes: 1, value: wasteful},
		{name: "small", nodes: 1, value: 100},
		{name: "tagged", nodes: 1, value: 4000, tags: 16},
		{name: "follower", nodes: 3, value: wasteful},
	}
	size, largest := *memoryCapFlag, 16*mib
	if size == "" {
		t.Parallel()
		size, largest, cases = "512MiB", mib, cases[:1]
	}
	limit, err := placement.ParseSize(size)
	if err != nil {
		t.Fatal(err)
	}
	if raceEnabled {
		t.Skip("the race detector needs memory of its own")
	}
	for _, load := range cases {
		t.Run(load.name, func(t *testing.T) {
			c := &cappedCluster{liveCluster: startCluster(t, load.nodes, "--memory", size), limit: int(limit)}
			c.run(load, largest)
		})
	}
}

type cappedLoad struct {
	name  string
	nodes int
	value int // bytes of the records that fill the cache
	tags  int // all keys share so many hash tags; 0 is none
}

// cappedCluster kills a node whose peak RSS is above the limit, as a cgroup would.
type cappedCluster struct {
	*liveCluster
	limit   int
	written atomic.Int64 // bytes of values
}

func (c *cappedCluster) run(load cappedLoad, largest int) {
	capacity, last := c.clusterMap().Capacity(), c.nodes[load.nodes-1]
	c.t.Logf("the cache holds %d MiB", capacity/mib)
	stop := c.write(min(2*mib/load.value, 1024), load.value, load.tags)
	c.await("full", func() bool { return c.all(func(r op.ReplicaStatus) bool { return r.Evicted > 0 }) })
	stopLarge := c.write(2, largest, load.tags)
	c.awaitWrites(2 * int64(largest))
	c.snapshot()
	stopLarge()
	c.awaitWrites(min(capacity/2, 1e6*int64(load.value)))
	last.kill()
	if load.nodes > 1 {
		c.awaitWrites(capacity)
		c.snapshot()
	}
	last.start()
	c.awaitWrites(1000 * int64(load.value))
	stop()
	c.await("restarted", func() bool {
		nodes, err := c.status()
		return err == nil && caughtUp(nodes, load.nodes, load.nodes) == nil
	})
	if loaded := strings.Count(last.logText(), "snapshot restored"); load.nodes > 1 && loaded < 8 {
		c.t.Errorf("%s has loaded %d snapshots, want its own four and those of the leaders", last.id, loaded)
	}
}

// write writes new keys until stop is called. A write may fail: nodes are overloaded and killed.
func (c *cappedCluster) write(writers, size, tags int) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	var failed sync.Once
	value := make([]byte, size)
	for range writers {
		running.Go(func() {
			for ctx.Err() == nil {
				key := fmt.Sprint(rand.Uint64())
				if tags > 0 {
					key = fmt.Sprintf("{%d}%s", rand.N(tags), key)
				}
				if _, err := c.client.Set(ctx, key, value); err == nil {
					c.written.Add(int64(size))
				} else if ctx.Err() == nil {
					failed.Do(func() { c.t.Logf("a write of %d bytes: %v", size, err) })
				}
			}
		})
	}
	c.t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

func (c *cappedCluster) awaitWrites(bytes int64) {
	end := c.written.Load() + bytes
	c.await("more writes", func() bool { return c.written.Load() >= end })
}

// snapshot waits until each running replica has finished another snapshot.
func (c *cappedCluster) snapshot() {
	finished := func() (all []string) {
		for _, n := range c.nodes {
			if n.running() {
				found, _ := filepath.Glob(filepath.Join(n.data, "groups", "[1-4].*", "snapshots", "*[0-9]")) // the pattern is valid
				all = append(all, found...)
			}
		}
		return all
	}
	old, replicas := finished(), 0
	for _, n := range c.nodes {
		if n.running() {
			n.signal(syscall.SIGUSR1)
			replicas += 4
		}
	}
	c.await("snapshots", func() bool {
		return len(slices.DeleteFunc(finished(), func(path string) bool { return slices.Contains(old, path) })) >= replicas
	})
}

// all reports whether something holds for all replicas with records.
func (c *cappedCluster) all(holds func(op.ReplicaStatus) bool) bool {
	nodes, err := c.status()
	return err == nil && !slices.ContainsFunc(nodes, func(n op.NodeStatus) bool {
		return slices.ContainsFunc(n.Replicas, func(r op.ReplicaStatus) bool { return r.Group != 0 && !holds(r) })
	})
}

// await enforces the cap until a phase is done.
func (c *cappedCluster) await(phase string, done func() bool) {
	began, tick := time.Now(), time.NewTicker(50*time.Millisecond)
	defer tick.Stop()
	for range tick.C {
		over, peaks := done(), []int{}
		for _, n := range c.nodes {
			if !n.running() {
				continue
			}
			peak := peakMemory(c.t, n)
			if peaks = append(peaks, peak/mib); peak > c.limit {
				n.kill()
				c.t.Fatalf("%s: %s was killed at %d MiB; the cap is %d", phase, n.id, peak/mib, c.limit/mib)
			}
		}
		if over {
			c.t.Logf("%s after %.0f s: %d MiB written, peak RSS %v MiB", phase, time.Since(began).Seconds(), c.written.Load()/mib, peaks)
			return
		}
		if time.Since(began) > patience*time.Duration(2+c.limit>>29) {
			c.t.Fatalf("%s: it does not end", phase)
		}
	}
}
