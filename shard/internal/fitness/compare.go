package fitness

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
)

// This file compares the links of two voters of a group. It has no state.
//
// A commit waits for the slowest link to the nearest majority. That link's cost is its round trip, with a share of lossCost for its loss.

const (
	// lossCost is about what a lost packet costs a write: TCP waits 200 ms, and a write crosses the link several times.
	lossCost = 500 * time.Millisecond
	// Another voter is clearly better if its cost is lower by leastGain, and by costFactor.
	leastGain  = 10 * time.Millisecond
	costFactor = 2
	// delayingLoss is the share of lost packets from which the round trip of a busy link rises.
	delayingLoss = 0.01
	// headroom is how many times this node's traffic the other voter must have carried in a test. Otherwise the load may be the cause, and
	// would follow the leadership.
	headroom = 3
	// longestTested is the longest round trip at which a test shows a link's width. Beyond it, the delay limits the test.
	longestTested = 250 * time.Millisecond
)

// Measurement describes the link that a voter's commits would wait for.
type Measurement struct {
	Link       clusterop.Link `codec:"link"`       // zero if the voter reaches no majority
	Throughput int64          `codec:"throughput"` // in a test, in bytes a second
}

func (m Measurement) known() bool { return m.Link.RoundTrip > 0 }

func (m Measurement) roundTrip() time.Duration {
	return time.Duration(m.Link.RoundTrip) * time.Microsecond
}

// rise returns by how much the round trip is longer than it was.
func (m Measurement) rise() time.Duration {
	return time.Duration(m.Link.RoundTrip-m.Link.Floor) * time.Microsecond
}

// estimate returns the lost packets to reckon with. It matters only if there are few packets.
type estimate func(lost int64) int64

func atLeast(lost int64) int64    { return lost - 1 }
func asMeasured(lost int64) int64 { return lost }

// atMost adds two standard deviations. Otherwise one of several equally lossy nodes would sooner or later look clearly better by chance.
func atMost(lost int64) int64 { return lost + 1 + int64(2*math.Sqrt(float64(max(lost-1, 0)))) }

// loss returns that of the worse direction.
func (m Measurement) loss(doubt estimate) (share float64) {
	for _, packets := range []clusterop.Packets{m.Link.Out, m.Link.Back} {
		if packets.Sent > 0 {
			packets.Lost = doubt(packets.Lost)
			share = max(share, packets.Loss())
		}
	}
	return share
}

func (m Measurement) lossCost(doubt estimate) time.Duration {
	return time.Duration(m.loss(doubt) * float64(lossCost))
}

func (m Measurement) hasLoss() bool { return m.loss(atLeast) >= delayingLoss }

func (m Measurement) cost(doubt estimate) time.Duration { return m.roundTrip() + m.lossCost(doubt) }

func byCost(a, b Measurement) int { return cmp.Compare(a.cost(asMeasured), b.cost(asMeasured)) }

// commitLink chooses among the links to all other voters of a group.
func commitLink(links []Measurement) Measurement {
	needed := (len(links) + 1) / 2
	working := slices.DeleteFunc(slices.Clone(links), func(m Measurement) bool { return !m.known() })
	if needed == 0 || len(working) < needed {
		return Measurement{}
	}
	slices.SortFunc(working, byCost)
	return working[needed-1]
}

// isSuspect reports whether another voter could be clearly better at all.
func (m Measurement) isSuspect() bool { return m.known() && m.cost(atLeast) >= leastGain }

// isBeatenBy reports whether another voter is clearly better, with a doubt about its loss.
func (m Measurement) isBeatenBy(rival Measurement, doubt estimate) bool {
	own, other := m.cost(atLeast), rival.cost(doubt)
	if m.hasLoss() && rival.hasLoss() { // pings wait behind retransmissions on a busy link, and the traffic would follow the leadership
		own -= m.rise()
	}
	return m.known() && rival.known() && own-other >= leastGain && own >= costFactor*other
}

// fault names the cause of a high cost. traffic is that of the node, in bytes a second.
func (m Measurement) fault(traffic int64) clusterop.Fault {
	switch {
	case m.lossCost(atLeast) >= leastGain:
		return clusterop.PacketLoss
	case costFactor*m.rise() < m.roundTrip():
		return clusterop.Distance
	case m.Throughput > 0 && m.Throughput < traffic && m.roundTrip() <= longestTested:
		return clusterop.NarrowLink
	}
	return clusterop.Delay
}

// reason describes a fault, in comparison with a better node.
func (m Measurement) reason(fault clusterop.Fault, traffic int64, rival string, better Measurement) string {
	roundTrips := fmt.Sprintf("a round trip to a majority takes %s, and %s from %s", milliseconds(m.roundTrip()), milliseconds(better.roundTrip()), rival)
	switch fault {
	case clusterop.PacketLoss:
		return fmt.Sprintf("its links lose %.0f%% of the packets, and those of %s %.0f%%", 100*m.loss(asMeasured), rival, 100*better.loss(asMeasured))
	case clusterop.NarrowLink:
		return fmt.Sprintf("its links are full at %s/s: %s", bytesize.Format(traffic), roundTrips)
	case clusterop.Distance:
		return "it is far away: " + roundTrips
	}
	return "its links have become slow: " + roundTrips
}

func milliseconds(d time.Duration) string {
	if d < 10*time.Millisecond {
		return fmt.Sprintf("%.1f ms", d.Seconds()*1000)
	}
	return fmt.Sprintf("%d ms", d.Milliseconds())
}
