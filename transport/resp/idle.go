package resp

import (
	"net"
	"time"

	"github.com/ringraft/ringraft/internal/stream"
)

// keepAliveIdle is how long a client may be silent before the system checks the connection, like
// Redis's tcp-keepalive. After three checks without an answer, the connection ends.
const keepAliveIdle = 300 * time.Second

func keepAlive(c net.Conn) {
	if secured, ok := c.(*stream.Secured); ok {
		c = secured.Conn
	}
	if tcp, ok := c.(*net.TCPConn); ok {
		// If it fails, the connection has ended, and the reader will notice.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: keepAliveIdle, Interval: keepAliveIdle / 3, Count: 3})
	}
}

// waitLocked sets the time limit for the connection's next command. Subscribers and monitors may be silent.
func (c *conn) waitLocked(now time.Time) error {
	if c.label.listens() || c.label.monitors {
		return c.conn.WaitAtMost(0, now)
	}
	return c.conn.WaitAtMost(time.Duration(c.server.idle.Load())*time.Second, now)
}

// setIdleTimeout changes the time limit for all connections, including those that are idle now.
func (s *Server) setIdleTimeout(seconds int64) {
	s.idle.Store(seconds)
	for _, c := range s.conns() {
		c.rearm()
	}
}

// rearm sets the time limit again if the connection is waiting for a command.
func (c *conn) rearm() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.label.idle || c.draining {
		return
	}
	if err := c.waitLocked(time.Now()); err != nil {
		c.conn.Close() // it has ended
	}
}
