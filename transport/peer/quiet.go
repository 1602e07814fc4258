package peer

import (
	"context"
	"io"
	"time"
)

// A quiet connection carries one message: the farewell of the node that has opened it. That node calls Config.Leaving first, and closes
// the connection afterwards. The end of a connection alone says nothing, because a proxy can close it while the node still runs.

const (
	// farewellByte is that message.
	farewellByte = 'F'
	// farewellTimeout bounds its write. Nothing else is in the socket's buffer.
	farewellTimeout = 100 * time.Millisecond
)

// Quiet returns the number of the quiet connection that this node has opened to another one, or 0 if
// there is none. The other node gets the number with its Farewell.
func (n *Network) Quiet(node string) uint64 {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if l := n.links[node]; l != nil {
		return l.quiet
	}
	return 0
}

// holdQuiet keeps a quiet connection to the node until ctx ends.
func (l *link) holdQuiet(ctx context.Context) {
	n := l.net
	s, err := n.open(ctx, l.node, "", forFarewell)
	if err != nil {
		n.log.Debug("no quiet connection to peer", "peer", l.node, "err", err)
		return
	}
	s.ownQuiet.Store(true)
	n.mu.Lock()
	if _, open := n.conns[s]; open {
		l.quiet = s.number
	}
	n.mu.Unlock()
	<-ctx.Done()
	n.mu.Lock()
	if l.quiet == s.number {
		l.quiet = 0
	}
	n.mu.Unlock()
	n.cfg.Leaving()
	s.sayFarewell()
	n.drop(s)
}

// sayFarewell does nothing unless this node has opened the stream as a quiet connection. Config.Leaving must have returned.
func (s *stream) sayFarewell() {
	if !s.ownQuiet.Load() {
		return
	}
	_ = s.SetWriteDeadline(time.Now().Add(farewellTimeout))
	_, _ = s.Conn.Write([]byte{farewellByte}) // without it, the other node waits until the leases end
}

// awaitFarewell waits for the farewell on a quiet connection that a member has opened. Each member has one:
// a new one takes the place of one whose end was lost.
func (n *Network) awaitFarewell(s *stream, from From) error {
	n.mu.Lock()
	before := n.quiets[from.Node]
	n.quiets[from.Node] = s
	n.mu.Unlock()
	if before != nil {
		_ = before.Close()
	}
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.quiets[from.Node] == s {
			delete(n.quiets, from.Node)
		}
	}()
	if err := s.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	var message [1]byte
	_, err := io.ReadFull(s.Conn, message[:])
	if err != nil {
		return err
	}
	if message[0] == farewellByte {
		n.cfg.Farewell(from.Node, s.number)
	}
	return io.EOF
}
