package peer

import (
	"time"

	"github.com/ringraft/ringraft/transport/linkgauge"
)

// This file makes a node's line in a Fabric lossy or narrow, as TCP shows that: bytes are late, and keep their order.

const (
	// packetSize is how many bytes of data a packet has.
	packetSize = 1448
	// A lost packet is sent again after retransmitTimeout, unless fastRetransmit later packets show its loss after one round trip.
	retransmitTimeout = 200 * time.Millisecond
	fastRetransmit    = 3
)

// line connects one node to the fabric. The fabric's lock guards it.
type line struct {
	loss float64 // of the packets in each direction, from 0 to 1
	rate int64   // bytes per second in each direction, or 0 for no limit

	sendsUntil, receivesUntil time.Time // when the bytes so far have passed
}

// SetLoss makes a node's line lose a share of its packets, in each direction. The share must be less than 1.
func (f *Fabric) SetLoss(node string, share float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lineLocked(node).loss = share
}

// SetRate limits a node's line to so many bytes per second, in each direction. 0 ends the limit.
func (f *Fabric) SetRate(node string, rate int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lineLocked(node).rate = rate
}

func (f *Fabric) lineLocked(node string) *line {
	if f.lines[node] == nil {
		f.lines[node] = new(line)
	}
	return f.lines[node]
}

// carryLocked returns how long so many bytes take on a route, and counts their packets.
func (f *Fabric) carryLocked(r route, bytes int, counters *linkgauge.Counters) time.Duration {
	delay := f.delay + f.nodeDelays[r.from] + f.nodeDelays[r.to]
	packets := (bytes + packetSize - 1) / packetSize
	counters.Sent += uint32(packets)
	if len(f.lines) == 0 {
		return delay
	}
	from, to := f.lineLocked(r.from), f.lineLocked(r.to)
	queued := max(enqueue(&from.sendsUntil, bytes, from.rate), enqueue(&to.receivesUntil, bytes, to.rate))
	loss := 1 - (1-from.loss)*(1-to.loss)
	var repair time.Duration
	for following := range packets {
		if f.dice.Float64() >= loss {
			continue
		}
		counters.Lost++
		if following < fastRetransmit {
			repair = retransmitTimeout
		} else {
			repair = max(repair, 2*delay)
		}
	}
	return delay + queued + repair
}

// enqueue returns when bytes have passed a queue that is busy until a time.
func enqueue(busyUntil *time.Time, bytes int, rate int64) time.Duration {
	if rate == 0 {
		return 0
	}
	wait := max(time.Until(*busyUntil), 0) + time.Duration(bytes)*time.Second/time.Duration(rate)
	*busyUntil = time.Now().Add(wait)
	return wait
}
