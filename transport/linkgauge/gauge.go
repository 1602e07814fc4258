// Package linkgauge measures the round trip and the loss of a link between two nodes.
//
// The dialling node pings the other one about twice a second. Each ping gives one sample:
//
//   - The round trip is the time of the ping, or the kernel's estimate if that is shorter. A ping also waits for both processes, and the
//     kernel's estimate includes delayed acknowledgements. So neither a busy nor an idle node looks distant.
//   - The loss comes from TCP's retransmissions, without those that were needless. The reply has the counters of the other direction.
//
// Only Linux has the kernel's figures. Behind a TCP proxy, they are those of the way to the proxy.
//
// # Invariants
//
//   - A gauge sends nothing, and starts no goroutine.
//   - It keeps the samples of lossWindow, and at most maxSamples.
//
// See docs/decisions/0126-fitness.md.
package linkgauge

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

const (
	// roundTripWindow and lossWindow are how long a sample counts for each figure.
	roundTripWindow = 4 * time.Second
	lossWindow      = 5 * time.Second
	// floorPeriod is half of the time after which a longer round trip becomes the floor.
	floorPeriod = 5 * time.Minute
	maxSamples  = 32
)

// Ping is the outcome of one ping.
type Ping struct {
	Took time.Duration
	// Before and After are the counters of the dialling end. Other are those in the reply, or zero if that is overdue.
	Before, After, Other Counters
}

// roundTrip returns the part of the ping's time that the network has caused.
func (p Ping) roundTrip() time.Duration {
	if p.Before.RoundTrip == 0 {
		return p.Took
	}
	estimate := max(p.Before.RoundTrip, p.After.RoundTrip)
	if p.After.WindowWait == p.Before.WindowWait { // otherwise the other process is slow to read
		estimate += p.Before.Backlog
	}
	return min(p.Took, estimate)
}

// sample has the packets since the previous one. Lost is negative if a retransmission has turned out to be needless.
type sample struct {
	at        time.Time
	roundTrip time.Duration
	out, back clusterop.Packets
}

// Gauge has the figures of one link, over all its connections. The zero value is ready. Any goroutine may use it.
type Gauge struct {
	mu        sync.Mutex
	samples   []sample // the oldest first
	out, back Counters // of the present connection, at the last sample

	floors     [2]time.Duration // the shortest round trips of this floorPeriod and the last, or 0
	floorSince time.Time
}

// Reconnect notes that the counters begin at 0 again.
func (g *Gauge) Reconnect() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.out = Counters{}
	g.back = Counters{}
}

// Note adds a sample. The pings of a link must not overlap.
func (g *Gauge) Note(p Ping) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := sample{at: time.Now(), roundTrip: max(p.roundTrip(), time.Microsecond), out: p.After.since(g.out), back: p.Other.since(g.back)}
	g.out = cmp.Or(p.After, g.out)
	g.back = cmp.Or(p.Other, g.back)
	if len(g.samples) == maxSamples {
		g.samples = slices.Delete(g.samples, 0, 1)
	}
	g.samples = append(g.samples, s)
	if s.at.Sub(g.floorSince) >= floorPeriod {
		g.floors = [2]time.Duration{0, g.floors[0]}
		g.floorSince = s.at
	}
	g.floors[0] = min(cmp.Or(g.floors[0], s.roundTrip), s.roundTrip)
}

// Read returns a link with only its figures.
func (g *Gauge) Read() (l clusterop.Link) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	roundTrips := make([]time.Duration, 0, maxSamples)
	for _, s := range g.samples {
		age := now.Sub(s.at)
		if age <= roundTripWindow {
			roundTrips = append(roundTrips, s.roundTrip)
		}
		if age <= lossWindow {
			l.Out = sum(l.Out, s.out)
			l.Back = sum(l.Back, s.back)
		}
	}
	l.Out.Lost = max(l.Out.Lost, 0)
	l.Back.Lost = max(l.Back.Lost, 0)
	if len(roundTrips) > 0 {
		slices.Sort(roundTrips)
		l.RoundTrip = roundTrips[(len(roundTrips)-1)/2].Microseconds()
		l.Floor = min(g.floors[0], cmp.Or(g.floors[1], g.floors[0])).Microseconds()
	}
	return l
}

func sum(a, b clusterop.Packets) clusterop.Packets {
	return clusterop.Packets{Sent: a.Sent + b.Sent, Lost: a.Lost + b.Lost}
}
