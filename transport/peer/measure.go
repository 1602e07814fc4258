package peer

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	secured "github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/linkgauge"
)

// This file feeds the gauge of each link with pings, and tests a link on request.

const (
	// pingTimeout is the longest round trip that a sample shows. The next ping must come before the other end finds this one silent.
	pingTimeout = time.Second

	// A test first sends testPings short pings, one per testPause. An idle link has too few packets to show its loss.
	testPings = 250
	testPause = 2 * time.Millisecond
	// Then it sends long pings for at most testTime, one after the other. They grow from firstPadding until one takes testQueue longer
	// than the first. So they never hold up heartbeats for long.
	testTime     = 500 * time.Millisecond
	testQueue    = 40 * time.Millisecond
	firstPadding = 4 << 10

	// maxLinkError is how many bytes of an error a status has.
	maxLinkError = 200
)

// Link describes the link to another node.
func (n *Network) Link(node string) clusterop.Link {
	s, err := n.connectionTo(node)
	switch {
	case n.Reachable(node) && s != nil:
		l := s.link.gauge.Read()
		l.To = node
		return l
	case s != nil && !s.stream.member:
		err = errNotMember
	case s != nil:
		err = errors.New("nothing arrives on the connection")
	case err == nil:
		err = errors.New("not connected yet")
	}
	text := err.Error()
	if failed, ok := errors.AsType[*net.OpError](err); ok { // it has the address, and the rest only repeats the node's name
		text = failed.Error()
	}
	refused := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, errNotMember)
	return clusterop.Link{To: node, Error: text[:min(len(text), maxLinkError)], Refused: refused}
}

// Traffic returns how many bytes this node has sent to other nodes and received from them, with snapshots.
func (n *Network) Traffic() (sent, received int64) {
	return n.traffic.sent.Load(), n.traffic.received.Load()
}

// Test sends about so many bytes to a node, within about a second. It returns how many bytes a second have arrived, or 0 if the link
// has failed. [Network.Link] has the loss afterwards.
func (n *Network) Test(ctx context.Context, node string, bytes int64) (throughput int64) {
	c, _ := n.connectionTo(node)
	if c == nil || !c.stream.member {
		return 0
	}
	for range testPings {
		c.out.post(kindPing, 0, nil)
		if !tasks.Pause(ctx, testPause) {
			return 0
		}
	}
	throughput = c.testThroughput(ctx, bytes)
	c.measure(ctx)
	return throughput
}

func (c *outbound) testThroughput(ctx context.Context, bytes int64) int64 {
	padding := make([]byte, partSize)
	began := time.Now()
	var sent int64
	var shortest time.Duration
	for size := firstPadding; sent < bytes && time.Since(began) < testTime; {
		_, took, err := c.timePing(ctx, padding[:size])
		if err != nil {
			return 0
		}
		if sent == 0 || took < shortest {
			shortest = took
		}
		sent += int64(size)
		if took < shortest+testQueue {
			size = min(2*size, len(padding))
		}
	}
	return int64(float64(sent) / max(time.Since(began), time.Microsecond).Seconds())
}

// measure adds a sample to the link's gauge.
func (c *outbound) measure(ctx context.Context) {
	select {
	case c.measuring <- struct{}{}:
		defer func() { <-c.measuring }()
	case <-ctx.Done():
		return
	}
	waiting, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	before := c.stream.counters()
	reply, took, err := c.timePing(waiting, nil)
	if err == nil || took >= pingTimeout {
		c.link.gauge.Note(linkgauge.Ping{Took: took, Before: before, After: c.stream.counters(), Other: linkgauge.DecodeCounters(reply)})
	}
}

func (c *outbound) timePing(ctx context.Context, padding []byte) (reply []byte, took time.Duration, err error) {
	began := time.Now()
	reply, err = c.exchange(ctx, func(id uint64) error {
		return c.out.post(kindPing, id, func(b []byte) []byte { return append(b, padding...) })
	})
	return reply, time.Since(began), err
}

func (s *stream) counters() linkgauge.Counters {
	if tls, ok := s.Conn.(*secured.Secured); ok {
		return linkgauge.CountersOf(tls.Conn)
	}
	return linkgauge.CountersOf(s.Conn)
}
