package simcluster

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/shard"
)

// simHangs is real time. No simulation takes so long, also on a busy machine, unless a lock is held for
// ever: then fake time stands still.
const simHangs = 15 * time.Minute

// simSlots bounds the simulations that run at once, since each keeps a processor busy.
var simSlots = make(chan struct{}, runtime.GOMAXPROCS(0))

// InFakeTime runs a test in fake time, once a processor is free.
func InFakeTime(t *testing.T, run func(t *testing.T)) {
	simSlots <- struct{}{}
	defer func() { <-simSlots }()
	watchdog := time.AfterFunc(simHangs, func() {
		debug.SetTraceback("all")
		panic(t.Name() + " hangs")
	})
	defer watchdog.Stop()
	bubble.Test(t, run)
}

// Run runs a scenario on a cluster of three nodes in fake time.
func Run(t *testing.T, groups int, scenario func(*testing.T, *Cluster)) {
	t.Parallel()
	InFakeTime(t, func(t *testing.T) { scenario(t, New(t, 3, groups)) })
}

// FewEntries is how far a short log grows before a snapshot takes the place of all but
// its last quarter.
const FewEntries = 256

// RunWithShortLogs is [Run] with a snapshot after [FewEntries] entries.
func RunWithShortLogs(t *testing.T, groups int, scenario func(*testing.T, *Cluster)) {
	t.Parallel()
	InFakeTime(t, func(t *testing.T) {
		c := NewUnformed(t, 3, groups)
		c.Tune = func(cfg *shard.Config) { cfg.SnapshotAfter = FewEntries }
		c.Form()
		scenario(t, c)
	})
}

// RunUnformed runs a scenario on three nodes that have not been started.
func RunUnformed(t *testing.T, scenario func(*testing.T, *Cluster)) {
	t.Parallel()
	InFakeTime(t, func(t *testing.T) { scenario(t, NewUnformed(t, 3, 1)) })
}

// RunSeeds runs as many simulations as usual, or those that the flags ask for.
func RunSeeds(t *testing.T, usual int, simulation func(*testing.T, uint64) *workload.Tally) {
	switch {
	case *suite.SeedFlag != 0:
		runSeeds(t, simulation, *suite.SeedFlag, func(n int) bool { return n < 1 })
	case *suite.SoakFlag != 0:
		end := time.Now().Add(*suite.SoakFlag)
		runSeeds(t, simulation, 1+rand.Uint64N(1<<40), func(int) bool { return time.Now().Before(end) && !t.Failed() })
	case testing.Short():
		runSeeds(t, simulation, 1, func(n int) bool { return n < 1 })
	default:
		runSeeds(t, simulation, 1, func(n int) bool { return n < usual })
	}
}

// runSeeds runs simulations of one seed after another, as many at once as there are
// processors, as long as more says so of the number begun.
func runSeeds(t *testing.T, simulation func(*testing.T, uint64) *workload.Tally, first uint64, more func(begun int) bool) {
	total, began := workload.NewTally(), time.Now()
	var begun atomic.Int64
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for n := begun.Add(1) - 1; more(int(n)); n = begun.Add(1) - 1 {
				seed := first + uint64(n)
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { total.Add(simulation(t, seed)) })
				total.Event("simulation")
			}
		})
	}
	wg.Wait()
	t.Logf("in %v: %v", time.Since(began).Round(time.Second), total)
}
