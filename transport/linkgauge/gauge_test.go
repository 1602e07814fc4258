package linkgauge

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

const ms = time.Millisecond

func TestOnlyTheNetworkCountsForARoundTrip(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		ping Ping
		want time.Duration
	}{
		"the kernel tells nothing":   {Ping{Took: 70 * ms}, 70 * ms},
		"a process is busy":          {Ping{Took: 300 * ms, Before: Counters{RoundTrip: ms}}, ms},
		"acknowledgements are late":  {Ping{Took: ms, Before: Counters{RoundTrip: 40 * ms}}, ms},
		"the line is full":           {Ping{Took: 300 * ms, Before: Counters{RoundTrip: ms, Backlog: 200 * ms}}, 201 * ms},
		"the other end reads slowly": {Ping{Took: 300 * ms, Before: Counters{RoundTrip: ms, Backlog: 200 * ms}, After: Counters{WindowWait: ms}}, ms},
	} {
		if got := test.ping.roundTrip(); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

func TestLossCountsTheLastSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g Gauge
		note := func(sent, lost uint32) {
			counters := Counters{Sent: sent, Lost: lost}
			g.Note(Ping{Took: ms, After: counters, Other: DecodeCounters(counters.AppendTo(nil))})
		}
		want := func(what string, want clusterop.Packets) {
			if l := g.Read(); l.Out != want || l.Back != want {
				t.Errorf("%s: %+v and %+v, want %+v", what, l.Out, l.Back, want)
			}
		}
		note(math.MaxUint32-49, 0)
		time.Sleep(lossWindow + ms)
		note(50, 7)
		want("the counter wraps around", clusterop.Packets{Sent: 100, Lost: 7})
		g.Note(Ping{Took: time.Second})
		note(60, 5)
		want("two retransmissions were needless", clusterop.Packets{Sent: 110, Lost: 5})
		g.Reconnect()
		note(10, 1)
		want("a new connection", clusterop.Packets{Sent: 120, Lost: 6})
		time.Sleep(lossWindow + ms)
		want("later", clusterop.Packets{})
	})
}

func TestALongerRoundTripBecomesTheFloorAfterMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g Gauge
		ping := func(took, during time.Duration) clusterop.Link {
			for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(600 * ms) {
				g.Note(Ping{Took: took})
			}
			return g.Read()
		}
		ping(ms, time.Minute)
		if l := ping(70*ms, time.Second); l.RoundTrip != 1000 {
			t.Errorf("a spike makes the round trip %d µs", l.RoundTrip)
		}
		if l := ping(70*ms, floorPeriod); l.RoundTrip != 70_000 || l.Floor != 1000 {
			t.Errorf("after one period: %+v", l)
		}
		if l := ping(70*ms, floorPeriod); l.Floor != 70_000 {
			t.Errorf("after two periods: %+v", l)
		}
	})
}
