package main

import (
	"slices"
	"time"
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
