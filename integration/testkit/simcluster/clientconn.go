package simcluster

import (
	"bytes"
	"context"
	"net"
	"time"
)

// packetsInFlight is how many writes a sender may make before the first one has arrived.
const packetsInFlight = 4096

// clientConn is the client's end of a connection over a [clientPath]. As in TCP, bytes arrive in order, and also after the sender's close.
type clientConn struct {
	net.Conn
	reset context.CancelFunc // ends both ends, and drops the bytes on their way
}

type packet struct {
	bytes []byte // nil: the sender has closed
	sent  time.Time
}

// newConn returns both ends of a new connection.
func (h *ClientHost) newConn(p *clientPath) (*clientConn, net.Conn) {
	near, atClient := net.Pipe()
	atNode, far := net.Pipe()
	ctx, reset := context.WithCancel(context.Background())
	c := &clientConn{Conn: near, reset: reset}
	h.mu.Lock()
	defer h.mu.Unlock()
	p.conns[c] = true
	h.carry(ctx, p, toNode, atClient, atNode, reset)
	h.carry(ctx, p, toClient, atNode, atClient, reset)
	h.pumps.Go(func() {
		<-ctx.Done()
		atClient.Close()
		atNode.Close()
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(p.conns, c)
	})
	return c, far
}

// carry moves the bytes of one direction. It calls closed when the sender's close has arrived.
func (h *ClientHost) carry(ctx context.Context, p *clientPath, way direction, from, to net.Conn, closed func()) {
	packets := make(chan packet, packetsInFlight)
	h.pumps.Go(func() {
		defer close(packets)
		buffer := make([]byte, 16<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				packets <- packet{sent: time.Now()}
				return
			}
			packets <- packet{bytes: bytes.Clone(buffer[:n]), sent: time.Now()}
		}
	})
	h.pumps.Go(func() {
		defer closed()
		for next := range packets {
			err := h.travel(ctx, p, way, next.sent)
			if err == nil && next.bytes != nil {
				_, _ = to.Write(next.bytes) // a receiver that has closed drops them
			}
		}
	})
}
