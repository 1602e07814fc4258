package redisclients

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/oracle"
)

// The probe is one go-redis client that writes up to 100 new keys a second. It measures when writes are fast again.

const (
	probeBytes = 4 << 10 // so the probe fills the narrow link
	probePace  = 10 * time.Millisecond
	probeTTL   = 2 * time.Minute
	// A write is slow if it fails, or takes slowWrite. Writes are slow as a whole while such ones take slowShare of a second.
	slowWrite = 20 * time.Millisecond
	slowShare = 300 * time.Millisecond
	// baselineTime is how long before a fault writes must be fast. Otherwise the machine is too busy to measure.
	baselineTime = 3 * time.Second
)

type span struct{ from, to time.Time }

type probe struct {
	latest atomic.Pointer[probeWrite] // that was acknowledged

	mu    sync.Mutex
	slow  []span
	begun time.Time // of the write in progress, or zero

	fastAfter  time.Duration // see conclude
	never      bool
	slowBefore bool
}

type probeWrite struct {
	key  string
	sent time.Time
}

func (p *probe) writer(s system) program {
	work := func(until context.Context, _ string, j *job) error {
		c := documentedClient(s.access())
		value := strings.Repeat("v", probeBytes)
		for n := 0; until.Err() == nil; n++ {
			write := &probeWrite{key: fmt.Sprint("probe:", n), sent: p.begin()}
			err := c.Set(context.WithoutCancel(until), write.key, value, probeTTL).Err()
			p.end(err)
			if err == nil {
				p.latest.Store(write)
				j.report("probe sets done")
			} else {
				j.report(fmt.Sprint("probe sets error ", err))
			}
			<-time.After(time.Until(write.sent.Add(probePace)))
		}
		return c.Close()
	}
	return program{name: "probe", work: work, clients: []client{{name: "probe", activities: []string{"sets"}}}}
}

// readers look for the probe's latest key at the plain port of each node, also of the one with the fault. A read may fail, but must not
// miss the key.
func (p *probe) readers(members []*fleetNode) program {
	work := func(until context.Context, _ string, j *job) error {
		var loops sync.WaitGroup
		for _, n := range members {
			c := access{mode: plainMode, addresses: []string{n.redis}, login: j.login}.connect(time.Second)
			defer c.Close()
			loops.Go(func() {
				rounds(until, j, "reads", func(ctx context.Context, _ int) (string, error) {
					write := p.latest.Load()
					if write == nil || time.Since(write.sent) > probeTTL/2 {
						return "", fmt.Errorf("the probe has no recent write for %s", n.id)
					}
					found, err := c.Exists(ctx, write.key).Result()
					return fmt.Sprint(1, found), err
				})
			})
		}
		loops.Wait()
		return nil
	}
	return program{name: "readers", work: work, clients: []client{{name: "readers", activities: []string{"reads"}}}}
}

func (p *probe) begin() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.begun = time.Now()
	return p.begun
}

func (p *probe) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	took := time.Since(p.begun)
	if err != nil || took >= slowWrite {
		p.slow = append(p.slow, span{p.begun, p.begun.Add(max(took, probePace))})
	}
	p.begun = time.Time{}
}

// conclude judges the time from the beginning of a fault until now. Writes must have been fast for a whole period of a flapping link.
func (p *probe) conclude(began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	slow := slices.Clone(p.slow)
	if !p.begun.IsZero() {
		slow = append(slow, span{p.begun, now})
	}
	before := slices.DeleteFunc(slices.Clone(slow), func(s span) bool { return s.to.After(began) || s.from.Before(began.Add(-baselineTime)) })
	p.slowBefore = !endOfSlowness(before).IsZero()
	end := endOfSlowness(slow)
	if end.After(began) {
		p.fastAfter = end.Sub(began)
		p.never = now.Sub(end) < flapPeriod
	}
}

// endOfSlowness returns the end of the last second in which writes were slow as a whole, or the zero time. So one slow write of a busy
// machine does not count.
func endOfSlowness(slow []span) time.Time {
	for i, last := range slices.Backward(slow) {
		var total time.Duration
		for _, s := range slow[:i+1] {
			total += max(min(s.to.Sub(s.from), s.to.Sub(last.to.Add(-time.Second))), 0)
		}
		if total >= slowShare {
			return last.to
		}
	}
	return time.Time{}
}

func (p *probe) String() string {
	switch {
	case p.slowBefore:
		return "unknown, since they were slow before the fault"
	case p.never:
		return "never"
	case p.fastAfter == 0:
		return "not slowed"
	}
	return fmt.Sprintf("%.1f s", p.fastAfter.Seconds())
}

func TestEndOfSlowness(t *testing.T) {
	at := func(ms int) time.Time { return time.Unix(1000, 0).Add(time.Duration(ms) * time.Millisecond) }
	var distant []span
	for ms := 0; ms < 7000; ms += 70 {
		distant = append(distant, span{at(ms), at(ms + 70)})
	}
	for name, tc := range map[string]struct {
		slow []span
		want time.Time
	}{
		"single slow writes":        {[]span{{at(0), at(200)}, {at(2000), at(2200)}}, time.Time{}},
		"one long pause":            {[]span{{at(0), at(3000)}}, at(3000)},
		"all are slow, then a blip": {append(distant, span{at(20_000), at(20_100)}), at(7000)},
	} {
		if got := endOfSlowness(tc.slow); !got.Equal(tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

var printsTable = flag.Bool("network-table", false, "run TestNetworkTable, which needs root")

var faultNames = map[fault]string{
	lossy:       "5 % of its packets are lost",
	distant:     "35 ms of delay each way",
	narrow:      "its link carries 2 Mbit/s",
	blockedPort: "packets to its Redis port are dropped",
	flapping:    "its link fails for 3 s in every 10",
	partialCut:  "it is cut off from one replica",
}

// TestNetworkTable prints the table of docs/reference/benchmarks.md.
func TestNetworkTable(t *testing.T) {
	if !*printsTable {
		t.Skip("needs -network-table")
	}
	server := *comparedRedis
	if server == "" {
		server = oracle.Path(t)
	}
	table := "| fault of the master | Ringraft | Redis with Sentinels |\n|---|---|---|\n"
	for _, f := range networkFaults {
		ours, theirs := "–", "–"
		t.Run(string(f)+"/ringraft", func(t *testing.T) {
			s := startRingraftOnNetwork(t, withSentinels)
			runTrial(t, s, []program{goRedisOnNetwork(s), s.lab.probe.writer(s)}, []fault{f}, t.Errorf)
			ours = s.lab.probe.String()
		})
		t.Run(string(f)+"/redis", func(t *testing.T) {
			s := startRedisOnNetwork(t, server)
			var remark string
			runTrial(t, s, []program{goRedisOnNetwork(s), s.lab.probe.writer(s)}, []fault{f}, func(format string, args ...any) {
				t.Logf(format, args...)
				if strings.Contains(fmt.Sprintf(format, args...), "has lost write") {
					remark = ", and loses writes"
				}
			})
			theirs = s.lab.probe.String() + remark
		})
		table += fmt.Sprintf("| %s | %s | %s |\n", faultNames[f], ours, theirs)
	}
	fmt.Print("\n", table, "\n")
}
