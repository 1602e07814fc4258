package redisclients

import (
	"flag"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/netns"
)

var noiseTime = flag.Duration("noise", 0, "run TestNoisyNetwork for this `duration`; it needs root")

// background is the state of every link, that of the clients too.
var background = netns.Fault{Loss: 0.0005, Delay: 200 * time.Microsecond, Jitter: time.Millisecond}

// bursts hit one node at a time, after a pause of up to twice burstPause.
var bursts = []struct {
	fault netns.Fault
	lasts time.Duration
}{
	{netns.Fault{Loss: 0.05}, time.Second},
	{netns.Fault{Delay: 20 * time.Millisecond, Jitter: 30 * time.Millisecond}, time.Second},
	{netns.Fault{Rate: 2_000_000}, 500 * time.Millisecond},
	{netns.Fault{Loss: 1}, 50 * time.Millisecond},
}

const burstPause = 15 * time.Second

// TestNoisyNetwork counts the handovers and elections on a network that is sound, but not quiet.
func TestNoisyNetwork(t *testing.T) {
	if *noiseTime == 0 {
		t.Skip("needs -noise")
	}
	s := startRingraftOnNetwork(t, withSentinels)
	runTrial(t, s, s.goPrograms(), []fault{noisy}, t.Errorf)
}

func (s *ringraftOnNetwork) endureNoise() {
	network := s.lab.network
	before := s.terms()
	for p := netns.Test; p <= nodes; p++ {
		network.Impair(p, background)
	}
	count := 0
	for end := time.Now().Add(*noiseTime); ; count++ {
		<-time.After(min(rand.N(2*burstPause), time.Until(end)))
		if !time.Now().Before(end) {
			break
		}
		p := netns.Place(1 + rand.IntN(nodes))
		burst := bursts[rand.IntN(len(bursts))]
		s.t.Logf("%s n%d for %v: %+v", time.Now().Format(time.TimeOnly), p, burst.lasts, burst.fault)
		network.Impair(p, burst.fault)
		<-time.After(burst.lasts)
		network.Impair(p, background)
	}
	network.Heal()
	events, err := s.output("cluster", "events", "-o", "json")
	if err != nil {
		s.t.Fatal(err)
	}
	handovers := strings.Count(events, `"handed-over"`)
	s.t.Logf("%d handovers in %v, with %d bursts", handovers, *noiseTime, count)
	after := s.terms() // the events merge repeated handovers, and have no elections
	if handovers > 0 || !maps.Equal(before, after) {
		s.t.Errorf("leaders have changed: the terms by group were %v, and are %v. The events:\n%s", before, after, events)
	}
}

// terms returns the Raft term of each group.
func (s *ringraftOnNetwork) terms() map[uint64]uint64 {
	terms := map[uint64]uint64{}
	for _, n := range s.nodes {
		replicas, err := s.replicasOf(n)
		if err != nil {
			s.t.Fatalf("%s: %v", n.id, err)
		}
		for _, r := range replicas {
			terms[r.Group] = max(terms[r.Group], r.Term)
		}
	}
	return terms
}
