package clustertime

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// The model runs real clocks in fake time, which is the truth that they are compared with.

const (
	year = 365 * 24 * time.Hour
	// precision allows for the network, whose two directions take up to 20 ms each.
	precision = 100 * time.Millisecond
	// cutOff is a lag with which no call gets an answer.
	cutOff = time.Hour
)

type machine struct {
	id    string
	skew  atomic.Int64 // of its system clock
	saved atomic.Int64
	lag   atomic.Int64          // is added to each call from or to it; see cutOff
	clock atomic.Pointer[Clock] // nil while it is down
	stop  func()
}

type model struct {
	t        *testing.T
	machines []*machine
	ids      []string
	voters   int
	offset   atomic.Int64
	epoch    atomic.Uint64

	mu     sync.Mutex
	delays *rand.Rand
}

func onModel(t *testing.T, nodes, voters int, scenario func(*model)) {
	bubble.Test(t, func(t *testing.T) {
		m := &model{t: t, voters: voters, delays: rand.New(rand.NewPCG(1, 1))}
		m.epoch.Store(1)
		for i := range nodes {
			m.ids = append(m.ids, fmt.Sprint(i))
			m.machines = append(m.machines, &machine{id: m.ids[i]})
		}
		m.start(m.machines...)
		defer m.halt(m.machines...)
		time.Sleep(10 * time.Second)
		scenario(m)
	})
}

func (m *model) travel(ctx context.Context) {
	m.mu.Lock()
	delay := time.Duration(m.delays.IntN(20_000)) * time.Microsecond
	m.mu.Unlock()
	tasks.Pause(ctx, delay)
}

func (m *model) ask(ctx context.Context, from *machine, node string) (Reading, error) {
	to := m.machines[node[0]-'0']
	lag := time.Duration(from.lag.Load() + to.lag.Load())
	tasks.Pause(ctx, lag/2)
	m.travel(ctx)
	c := to.clock.Load()
	if c == nil {
		return Reading{}, errors.New("down")
	}
	reading := c.Reading()
	m.travel(ctx)
	tasks.Pause(ctx, lag/2)
	return reading, ctx.Err()
}

func (m *model) configOf(x *machine) Config {
	return Config{
		Self: x.id, Log: slog.New(slog.DiscardHandler), Changed: func() {}, Saved: time.Duration(x.saved.Load()),
		Ask:    func(ctx context.Context, node string) (Reading, error) { return m.ask(ctx, x, node) },
		Voters: func() []string { return m.ids[:m.voters] },
		Nodes:  func() []string { return m.ids },
		Offset: func() (time.Duration, uint64) { return time.Duration(m.offset.Load()), m.epoch.Load() },
		SetOffset: func(_ context.Context, offset time.Duration) {
			m.offset.Store(int64(offset))
			m.epoch.Add(1)
		},
		Save: func(t time.Duration) error {
			x.saved.Store(int64(t))
			return nil
		},
	}
}

// boot gives a machine a clock that answers others, and asks nobody yet.
func (x *machine) boot(cfg Config) *Clock {
	c := New(cfg)
	c.uptime = newUptime(func() time.Duration { return 0 })
	c.useSystemClock(func() time.Time { return time.Now().Add(time.Duration(x.skew.Load())) })
	x.clock.Store(c)
	x.stop = func() {}
	return c
}

// start returns when each machine could stamp an entry.
func (m *model) start(machines ...*machine) {
	var settling sync.WaitGroup
	defer settling.Wait()
	for _, x := range machines {
		c := x.boot(m.configOf(x))
		ctx, cancel := context.WithCancel(m.t.Context())
		var running sync.WaitGroup
		x.stop = func() {
			cancel()
			running.Wait()
		}
		settling.Go(func() {
			c.Start(ctx)
			running.Go(func() { c.Run(ctx) })
			c.Settle(ctx)
		})
	}
}

func (m *model) halt(machines ...*machine) {
	for _, x := range machines {
		x.clock.Store(nil)
		x.stop()
	}
}

func (m *model) setClocks(skews ...time.Duration) {
	for i, x := range m.machines {
		x.skew.Store(int64(skews[i%len(skews)]))
	}
}

// wantTimes takes both times as differences from the truth.
func (m *model) wantTimes(when string, cluster, wall, within time.Duration) {
	m.t.Helper()
	for _, x := range m.machines {
		c := x.clock.Load()
		if c == nil {
			continue
		}
		got := time.Until(time.UnixMilli(c.Now()))
		gotWall := got + time.Duration(m.offset.Load())
		if (got-cluster).Abs() > within || (gotWall-wall).Abs() > within {
			m.t.Fatalf("%s: node %s is off by %v in cluster time and %v in wall time, want %v and %v", when, x.id, got, gotWall, cluster, wall)
		}
	}
}

func TestOneWrongClockNeverMovesTheTime(t *testing.T) {
	t.Parallel()
	skews := []time.Duration{3 * time.Second, 30 * time.Second, 2 * time.Hour, year, -3 * time.Second, -2 * time.Hour, -20 * year}
	for seed := range uint64(6) {
		onModel(t, 3+2*int(seed%3), min(3+2*int(seed%3), 5), func(m *model) {
			random := rand.New(rand.NewPCG(seed, 0))
			for step := range 60 {
				bad, other := m.machines[random.IntN(len(m.ids))], m.machines[random.IntN(len(m.ids))]
				skew := skews[random.IntN(len(skews))]
				bad.skew.Store(int64(skew))
				restarted := [][]*machine{nil, {bad}, {other}, m.machines}[random.IntN(4)]
				m.halt(restarted...)
				time.Sleep(time.Duration(random.IntN(15)) * time.Second)
				m.start(restarted...)
				for range 20 {
					m.wantTimes(fmt.Sprintf("seed %d, step %d", seed, step), 0, 0, precision)
					time.Sleep(time.Second)
				}
				for _, x := range m.machines {
					if got, want := x.clock.Load().Status().Skew, time.Duration(x.skew.Load()); (got - want).Abs() > precision {
						m.t.Fatalf("seed %d, step %d: node %s finds the skew %v, want %v", seed, step, x.id, got, want)
					}
				}
				bad.skew.Store(0)
				time.Sleep(time.Second)
			}
		})
	}
}

func TestAStepMovesOnlyWallTimeAndOnlyIfItLasts(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3, 7} {
		onModel(t, nodes, min(nodes, 5), func(m *model) {
			m.setClocks(year)
			time.Sleep(stepTime - time.Second)
			m.setClocks(0)
			time.Sleep(time.Minute)
			if m.epoch.Load() != 1 {
				m.t.Error("a short step has changed the offset")
			}
			for _, step := range []time.Duration{time.Hour, -year, 0} {
				m.setClocks(step)
				time.Sleep(calmPause + stepTime + 2*troublePause)
				m.wantTimes("after a step", 0, step, precision)
				m.halt(m.machines...)
				time.Sleep(time.Hour)
				m.start(m.machines...)
				m.wantTimes("after an outage", 0, step, precision)
			}
		})
	}
}

func TestASmallStepIsFollowedGradually(t *testing.T) {
	t.Parallel()
	onModel(t, 3, 3, func(m *model) {
		c := m.machines[0].clock.Load()
		for _, step := range []time.Duration{time.Second, -500 * time.Millisecond} {
			m.setClocks(step)
			for range 100 {
				before := c.Now()
				time.Sleep(time.Second)
				if passed := c.Now() - before; passed < 979 || passed > 1021 {
					m.t.Fatalf("%d ms have passed in a second", passed)
				}
			}
			m.wantTimes("after a small step", step, step, precision)
		}
	})
}

func TestWithoutAgreementTheClusterKeepsItsTime(t *testing.T) {
	t.Parallel()
	onModel(t, 3, 3, func(m *model) {
		m.setClocks(time.Hour, 2*time.Hour, 3*time.Hour)
		time.Sleep(10 * time.Minute)
		m.wantTimes("while running", 0, 0, precision)
		if got := m.machines[0].clock.Load().Status(); got != (Status{Disputed: true}) {
			m.t.Errorf("the status is %+v, want it disputed", got)
		}
		m.halt(m.machines...)
		m.start(m.machines...)
		m.wantTimes("after a restart", -savePeriod/2, -savePeriod/2, savePeriod/2)
	})
}

func TestAStartWithClocksThatAreBehindKeepsTheClusterTime(t *testing.T) {
	t.Parallel()
	onModel(t, 1, 1, func(m *model) {
		lastEntry := m.machines[0].clock.Load().Now()
		m.halt(m.machines...)
		m.setClocks(-year)
		m.start(m.machines...)
		c := m.machines[0].clock.Load()
		c.Recall(lastEntry)
		c.Recall(lastEntry + time.Hour.Milliseconds()) // by an older release
		time.Sleep(2 * startPause)
		m.wantTimes("after the start", 0, -year, precision)
	})
}

func TestANodeWhoseMonotonicClockHasJumpedIsSetBack(t *testing.T) {
	t.Parallel()
	onModel(t, 3, 3, func(m *model) {
		m.machines[1].clock.Load().uptime.slept.Store(int64(time.Hour))
		time.Sleep(2 * calmPause)
		m.wantTimes("after a round", 0, 0, precision)
	})
}
