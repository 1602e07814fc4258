package process

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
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
	c := livecluster.Start(t, 3, "--groups", "3")
	n := newLiveNemesis(c)
	proxies := n.weather()
	n.few(4)
	n.use(nil, workload.All(), client.Config{Dial: behind(proxies)})
}

// judge looks at what the workloads have left, and whether one order explains what their clients were
// told.
func (n *liveNemesis) judge(loads map[string]workload.Crowd) {
	t := n.cluster.T
	t.Helper()
	last := n.newCaller(context.Background(), client.Config{})
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		loads[name].Settle(last)
	}
	livecluster.WantEqualDigests(t, n.cluster.WaitCaughtUp())
	if err := workload.Verdict(loads); err != nil {
		t.Error(err)
	}
	if len(loads) > 0 && n.tally.Done() == 0 {
		t.Error("nothing was done: the test proves nothing")
	}
}

// trouble lets the workloads run while the nemesis strikes, once with each kind of harm
// or for as long as the soak lasts, and heals in the end.
func (n *liveNemesis) trouble(loads map[string]workload.Crowd, cfg client.Config) {
	stop := n.begin(loads, cfg)
	defer stop()
	defer n.heal() // also when a strike fails the test
	end := time.Now().Add(*suite.SoakFlag)
	for turn := 0; turn < len(n.acts) || time.Now().Before(end); turn++ {
		n.strike(turn)
		_ = suite.Sleep(n.cluster.T.Context(), liveHarm+time.Duration(n.random.Int64N(int64(liveHarm))))
		n.recover()
		_ = suite.Sleep(n.cluster.T.Context(), n.relief)
		if n.cluster.T.Failed() {
			return
		}
	}
}

// begin starts the workloads' clients. They go on until stop, which waits for them.
func (n *liveNemesis) begin(loads map[string]workload.Crowd, cfg client.Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	who := 0
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		for range loads[name].Clients {
			who++
			me, random := who, workload.NewDice(n.seed, uint64(who))
			a := n.newCaller(context.Background(), cfg)
			wg.Go(func() {
				for turn := uint64(1); suite.Sleep(ctx, time.Duration(random.Int64N(int64(liveThinking+n.cluster.Thinking)))) == nil; turn++ {
					random.Turn(turn)
					loads[name].Step(a, me, random.Rand)
				}
			})
		}
	}
	return func() {
		cancel()
		wg.Wait()
	}
}
