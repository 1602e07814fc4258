package failover

import (
	"context"

	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Client is one connection. Any goroutine may use it.
type Client struct {
	controller *Controller
	port       *port
	session    *session.Session
	drain      func()
	blocking   connGate
}

// NewClient returns the client of a session. drain ends its connection after the replies to all commands that it has read.
func (c *Controller) NewClient(s *session.Session, drain func()) *Client {
	client := &Client{controller: c, port: &c.plain, session: s, drain: drain}
	if s.ClusterPort {
		client.port = &c.cluster
	}
	return client
}

// MayBlock returns a context for a command that blocks. When it ends, the command must fail with pipeline.ErrDismissed.
func (c *Client) MayBlock() context.Context {
	ctx := c.blocking.whileOpen(c.port.blocking.whileOpen())
	if c.controller.cfg.Monitor.CutOff() {
		ended, cancel := context.WithCancel(ctx)
		cancel()
		return ended
	}
	return ctx
}

// StopBlocking dismisses the client's blocked command, and all later ones. Each connection must call it when it ends.
func (c *Client) StopBlocking() { c.blocking.close() }

// HangsUpOn reports whether the client gets a closed connection in place of an error.
func (c *Client) HangsUpOn(err error) bool {
	return c.IsFailoverError(err) && c.controller.cfg.Monitor.SendsAway()
}

// IsFailoverError reports whether the client expects a standalone Redis, and a failover has caused an error that Redis would not send.
func (c *Client) IsFailoverError(err error) bool {
	cfg := &c.controller.cfg
	standalone := cfg.Standalone && !c.session.ClusterPort
	return standalone && wire.IsOutage(err) && cfg.Monitor.FailingOver()
}
