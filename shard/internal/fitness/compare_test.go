package fitness

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func TestAFaultIsNamedByItsCause(t *testing.T) {
	t.Parallel()
	const traffic = 100_000
	for name, test := range map[string]struct {
		link       clusterop.Link
		throughput int64
		want       clusterop.Fault
	}{
		"packets are lost":            {clusterop.Link{RoundTrip: 500, Floor: 400, Out: clusterop.Packets{Sent: 200, Lost: 10}}, traffic / 2, clusterop.PacketLoss},
		"it was always far away":      {clusterop.Link{RoundTrip: 70_000, Floor: 69_000}, traffic / 2, clusterop.Distance},
		"it has a queue":              {clusterop.Link{RoundTrip: 100_000, Floor: 400}, traffic / 2, clusterop.NarrowLink},
		"it is slow, and wide":        {clusterop.Link{RoundTrip: 100_000, Floor: 400}, 20 * traffic, clusterop.Delay},
		"it is too slow for the test": {clusterop.Link{RoundTrip: 800_000, Floor: 400}, traffic / 2, clusterop.Delay},
	} {
		got := Measurement{Link: test.link, Throughput: test.throughput}.fault(traffic)
		if got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestChanceMakesNoLossyNodeClearlyBetter(t *testing.T) {
	t.Parallel()
	losing := func(lost int64) Measurement {
		return Measurement{Link: clusterop.Link{RoundTrip: 500, Out: clusterop.Packets{Sent: 200, Lost: lost}}}
	}
	for _, test := range []struct {
		own, rival int64
		want       bool
	}{{16, 6, false}, {12, 4, false}, {10, 0, true}, {10, 1, true}, {40, 6, true}} {
		got := losing(test.own).isBeatenBy(losing(test.rival), atMost)
		if got != test.want {
			t.Errorf("%d lost packets of 200 beside %d: beaten is %v", test.own, test.rival, got)
		}
	}
}

func TestTrafficMakesNoLossyNodeClearlyWorse(t *testing.T) {
	t.Parallel()
	link := func(roundTrip, floor, lost int64) Measurement {
		return Measurement{Link: clusterop.Link{RoundTrip: roundTrip, Floor: floor, Out: clusterop.Packets{Sent: 1000, Lost: lost}}}
	}
	for name, test := range map[string]struct {
		own, rival Measurement
		want       bool
	}{
		"both lose packets":        {link(105_000, 400, 40), link(400, 400, 35), false},
		"only this one loses":      {link(105_000, 400, 40), link(400, 400, 0), true},
		"it is far away, too":      {link(105_000, 100_000, 40), link(400, 400, 35), true},
		"slow, with a little loss": {link(105_000, 400, 4), link(400, 400, 3), true},
	} {
		got := test.own.isBeatenBy(test.rival, atMost)
		if got != test.want {
			t.Errorf("%s: beaten is %v", name, got)
		}
	}
}
