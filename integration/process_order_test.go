package integration

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

const (
	liveHarm     = 700 * time.Millisecond // how long harm lasts, at least: longer than heartbeats may fail
	liveRelief   = 300 * time.Millisecond
	liveThinking = 40 * time.Millisecond
)

// TestOrderHoldsOnProcesses runs all workloads through the real client while processes
// die, stand still and hand over, and answers get lost.
func TestOrderHoldsOnProcesses(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--groups", "3")
	n := newLiveNemesis(c)
	proxies := n.weather()
	n.few(4)
	n.use(nil, workloads(), client.Config{Dial: behind(proxies)})
}

// newSeed is that of the flag, or a new one.
func newSeed() uint64 {
	if *seedFlag != 0 {
		return *seedFlag
	}
	return 1 + rand.Uint64N(1<<40)
}

// judge looks at what the workloads have left, and whether one order explains what their clients were
// told.
func (n *liveNemesis) judge(loads map[string]crowd) {
	t := n.cluster.t
	t.Helper()
	last := n.newCaller(context.Background(), client.Config{})
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		loads[name].settle(last)
	}
	wantEqualDigests(t, n.cluster.waitCaughtUp())
	if err := verdict(loads); err != nil {
		t.Error(err)
	}
	if len(loads) > 0 && n.tally.done() == 0 {
		t.Error("nothing was done: the test proves nothing")
	}
}

// trouble lets the workloads run while the nemesis strikes, once with each kind of harm
// or for as long as the soak lasts, and heals in the end.
func (n *liveNemesis) trouble(loads map[string]crowd, cfg client.Config) {
	stop := n.begin(loads, cfg)
	defer stop()
	defer n.heal() // also when a strike fails the test
	end := time.Now().Add(*soakFlag)
	for turn := 0; turn < len(n.acts) || time.Now().Before(end); turn++ {
		n.strike(turn)
		_ = wait(n.cluster.t.Context(), liveHarm+time.Duration(n.random.Int64N(int64(liveHarm))))
		n.recover()
		_ = wait(n.cluster.t.Context(), n.relief)
		if n.cluster.t.Failed() {
			return
		}
	}
}

// begin starts the workloads' clients. They go on until stop, which waits for them.
func (n *liveNemesis) begin(loads map[string]crowd, cfg client.Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	who := 0
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		for range loads[name].clients {
			who++
			me, random := who, newDice(n.seed, uint64(who))
			a := n.newCaller(context.Background(), cfg)
			wg.Go(func() {
				for turn := uint64(1); wait(ctx, time.Duration(random.Int64N(int64(liveThinking+n.cluster.thinking)))) == nil; turn++ {
					random.turn(turn)
					loads[name].step(a, me, random.Rand)
				}
			})
		}
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// wait returns nil after d, or an error once ctx has ended.
func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
