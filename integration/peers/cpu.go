package main

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// CPU time per operation says what a node can do on a machine of its own. Rates cannot, because all processes share one here.

// cpuTimes has the CPU time of each node.
type cpuTimes []time.Duration

func (c *cluster) cpuTimes() (times cpuTimes, err error) {
	for _, p := range c.nodes {
		u, err := p.usage()
		if err != nil {
			return nil, err
		}
		times = append(times, u.cpu)
	}
	return times, nil
}

func (t cpuTimes) since(before cpuTimes) cpuTimes {
	spent := slices.Clone(t)
	for i := range spent {
		spent[i] -= before[i]
	}
	return spent
}

// perOperation returns the cost at the leader, and at the busiest other node.
func (t cpuTimes) perOperation(leader int, operations float64) []reading {
	if len(t) == 0 || operations == 0 {
		return nil
	}
	var follower time.Duration
	for i, spent := range t {
		if i != leader {
			follower = max(follower, spent)
		}
	}
	return []reading{
		{unit: leaderCPU, value: float64(t[leader].Microseconds()) / operations},
		{unit: followerCPU, value: float64(follower.Microseconds()) / operations},
	}
}

// cpuSamples are taken while a load runs. It fills and warms up first, so only the last ones count.
type cpuSamples []cpuSample

type cpuSample struct {
	at    time.Time
	times cpuTimes
}

// take adds a sample, unless a node has been killed.
func (s *cpuSamples) take(c *cluster) {
	if times, err := c.cpuTimes(); err == nil {
		*s = append(*s, cpuSample{time.Now(), times})
	}
}

// perSecond returns the mean of the final period, or nil if there are too few samples.
func (s cpuSamples) perSecond(period time.Duration) cpuTimes {
	if len(s) < 2 {
		return nil
	}
	last := s[len(s)-1]
	start := slices.IndexFunc(s, func(sample cpuSample) bool { return last.at.Sub(sample.at) <= period })
	first := s[min(start, len(s)-2)]
	spent := last.times.since(first.times)
	for i := range spent {
		spent[i] = time.Duration(float64(spent[i]) / last.at.Sub(first.at).Seconds())
	}
	return spent
}

// effort is what the nodes and the machine have spent on some work.
type effort struct {
	cpu  cpuTimes
	took time.Duration
	busy *busy
}

// during measures work.
func (c *cluster) during(work func() error) (effort, error) {
	before, err := c.cpuTimes()
	if err != nil {
		return effort{}, err
	}
	meanwhile := watchBusy()
	begun := time.Now()
	if err := work(); err != nil {
		return effort{}, err
	}
	e := effort{took: time.Since(begun), busy: meanwhile()}
	after, err := c.cpuTimes()
	e.cpu = after.since(before)
	return e, err
}

// cores returns how many all nodes together have used.
func (e effort) cores() float64 { return float64(e.cpu.sum()) / float64(e.took) }

// readings returns a rate, and then the cost of each operation.
func (e effort) readings(unit string, rate float64, leader int, operations float64) []reading {
	return append([]reading{{unit, rate, e.busy}}, e.cpu.perOperation(leader, operations)...)
}

func (t cpuTimes) sum() (sum time.Duration) {
	for _, spent := range t {
		sum += spent
	}
	return sum
}

// idleFor measures the nodes while the benchmark sends nothing.
func (c *cluster) idleFor(ctx context.Context, period time.Duration) (effort, error) {
	return c.during(func() error {
		tasks.Pause(ctx, period)
		return ctx.Err()
	})
}
