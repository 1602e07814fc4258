package main

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// Loads that offer a fixed rate, which redis-benchmark cannot do. ringraft bench is the client of all systems.

type protocol string

const (
	redisProtocol protocol = "Redis protocol"
	goClient      protocol = "Go client"
)

const (
	served     = "served/s"
	highest    = "highest/s"
	ofHighest  = "served ÷ highest"
	refused    = "% refused"
	refusalP99 = "refusals: p99 ms"
	unanswered = "% unknown"
	unsent     = "% unsent"
)

func (p protocol) load(ctx context.Context, c *cluster, duration time.Duration, flags string) (loadResult, error) {
	if p == redisProtocol {
		flags += " --resp " + c.primary()
	}
	return c.load(ctx, duration, warmup, strings.Fields(flags)...)
}

// mixed offers 100,000 requests per second, of which 90 % are reads. A connection sends the requests that are due together.
func mixed(p protocol) measure {
	return measure{string(p), []string{served, p99, leaderCPU, followerCPU}, func(ctx context.Context, c *cluster) ([]reading, error) {
		r, err := p.load(ctx, c, 2*c.lab.duration, "--reads 90% --rate 100000 --clients 50 --pipeline 16")
		return append([]reading{r.read(served, r.OpsPerS), r.read(p99, r.P99)}, r.cost()...), err
	}}
}

// overload finds the highest rate of writes, and offers twice as many. Each client has up to 64 in flight. Requests that a server
// holds back beyond these stay unsent.
func overload(p protocol, clients int) measure {
	units := []string{served, highest, ofHighest, p99, refused, refusalP99, unanswered, unsent, leaderCPU, followerCPU}
	return measure{string(p), units, func(ctx context.Context, c *cluster) ([]reading, error) {
		const writes = "--op set --pipeline 64 --clients "
		var peak float64
		for _, n := range []string{"16", "64"} {
			r, err := p.load(ctx, c, c.lab.duration, writes+n)
			if err != nil {
				return nil, err
			}
			peak = max(peak, r.OpsPerS)
		}
		r, err := p.load(ctx, c, 3*c.lab.duration, fmt.Sprintf("%s %d --rate %.0f", writes, clients, 2*peak))
		percent := func(n int64) float64 { return 100 * float64(n) / float64(r.OK+r.Errors+r.Unknown+r.Unsent) }
		return append([]reading{
			r.read(served, r.OpsPerS), r.read(highest, peak), r.read(ofHighest, r.OpsPerS/peak), r.read(p99, r.P99),
			r.read(refused, percent(r.Errors)), r.read(refusalP99, r.ErrorP99), r.read(unanswered, percent(r.Unknown)), r.read(unsent, percent(r.Unsent)),
		}, r.cost()...), err
	}}
}

// shortWait makes a node refuse writes within the few seconds of a run.
const shortWait = "--resp-max-wait=100ms"

func startShedding(ctx context.Context, l *lab) (*cluster, error) {
	return l.formNodes(ctx, 3, defaultGroups, shortWait)
}

func shedding() measure {
	m := overload(redisProtocol, 1000)
	m.name += ", " + shortWait
	return m
}
