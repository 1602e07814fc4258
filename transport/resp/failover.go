package resp

import (
	"context"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/resp/internal/replication"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// A node that stops, is cut off or changes its role closes connections, as Redis does. Job libraries reconnect after that,
// but their workers exit on an error reply. See docs/decisions/0091-sentinel.md.

// registerGrace is how long connections stay open after blocked clients were dismissed, if one has just got an element. A library
// registers its job over another connection, and forgets the job if that fails.
const registerGrace = 250 * time.Millisecond

// blockingGate lets commands block while it is open.
type blockingGate struct {
	lifetime context.Context // the gate stays closed after its end

	mu     sync.Mutex
	opened context.Context
	cancel context.CancelFunc
}

func (g *blockingGate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil || g.opened.Err() != nil {
		g.opened, g.cancel = context.WithCancel(g.lifetime)
	}
}

func (g *blockingGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cancel()
}

// dismiss ends the commands that block now.
func (g *blockingGate) dismiss() {
	g.close()
	g.open()
}

// whileOpen returns a context that ends when the gate closes.
func (g *blockingGate) whileOpen() context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.opened
}

// connGate lets the commands of one connection block while the server's gate is open, until it is closed for good.
type connGate struct {
	mu     sync.Mutex
	server context.Context // from which opened is derived
	opened context.Context
	cancel context.CancelFunc
	closed bool
}

// whileOpen returns a context that ends with server, or when the gate closes.
func (g *connGate) whileOpen(server context.Context) context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.server != server { // the last one has ended
		g.server = server
		g.opened, g.cancel = context.WithCancel(server)
	}
	if g.closed {
		g.cancel()
	}
	return g.opened
}

func (g *connGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	if g.cancel != nil {
		g.cancel()
	}
}

// patience returns a context for a command that blocks. When it ends, the command fails with pipeline.ErrDismissed.
func (c *conn) patience() context.Context {
	ctx := c.blocking.whileOpen(c.port.blocking.whileOpen())
	if c.server.roles.CutOff() {
		ended, cancel := context.WithCancel(ctx)
		cancel()
		return ended
	}
	return ctx
}

// followRole sends clients away if the node's role has changed.
func (s *Server) followRole() {
	newest := s.lastID.Load()
	event := s.roles.Check()
	s.disconnectReplicaClients(event, newest)
	switch event {
	case replication.CutOff:
		if s.cfg.Node.Starting() != nil { // clients get LOADING
			return
		}
		s.cluster.blocking.dismiss()
		if s.cfg.Standalone && s.roles.SendsAway() {
			s.cfg.Logger.Warn("this node reaches no master; its Redis clients are disconnected, so that they ask other nodes")
			s.plain.disconnect()
		} else { // the other clients get errors that name the cause
			s.plain.blocking.dismiss()
		}
	case replication.Demoted:
		s.cfg.Logger.Info("this node has become a replica; its Redis clients are disconnected, so that they find the master")
		s.plain.blocking.close()
		s.awaitRegistrations(s.ctx)
		s.plain.disconnect()
	}
}

// Disconnect ends the present connections, once their commands are answered. Blocked clients get no reply. It does not wait. Clients may
// connect again.
func (s *Server) Disconnect() {
	s.plain.disconnect()
	s.cluster.disconnect()
}

func (s *Server) awaitRegistrations(ctx context.Context) {
	if s.deliveries.Pending() {
		tasks.Pause(ctx, registerGrace)
	}
}

// hangsUpOn reports whether the client gets a closed connection in place of an error.
func (c *conn) hangsUpOn(err error) bool {
	return c.causedByFailover(err) && c.server.roles.SendsAway()
}

// causedByFailover reports whether an error is one that a standalone Redis would not send.
func (c *conn) causedByFailover(err error) bool {
	return c.admin.Standalone() && wire.IsOutage(err) && c.server.roles.FailingOver()
}
