package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
)

// If all places are taken, a new connection replaces an idle HTTP connection, or is refused. Unlike those of other protocols, an HTTP
// connection has no state, and its client expects that it ends.

// idleSample is how many connections are looked at to find an idle one. So a flood of clients costs little.
const idleSample = 32

// clients are the open connections that have not been replaced.
type clients struct {
	mu   sync.Mutex
	open map[*client]struct{}
}

func (s *Server) newAcceptor() *stream.Acceptor {
	return &stream.Acceptor{
		Listener: s.cfg.Listener,
		Places:   s.cfg.Places,
		Logger:   s.cfg.Logger,
		Pool:     stream.Clients,
		New:      s.admit,
		Overflow: s.replaceIdlest,
		Refuse: func(conn net.Conn) {
			sendProblem(conn, crowded(fmt.Sprintf("there are too many connections: the limit is %d", s.cfg.Places.Limit())))
		},
	}
}

func (s *Server) admit(conn net.Conn) stream.Served {
	c := newClient(s, conn)
	s.clients.add(c)
	return c
}

func (s *Server) replaceIdlest(conn net.Conn) (stream.Served, stream.Pool) {
	idlest := s.clients.takeIdlest()
	if idlest == nil {
		return nil, stream.Clients
	}
	s.cfg.Places.Replace(stream.Clients)
	idlest.giveWay()
	return s.admit(conn), stream.Clients
}

func (all *clients) add(c *client) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.open[c] = struct{}{}
}

// takeIdlest removes the idlest of some connections. It returns nil if none of them is idle.
func (all *clients) takeIdlest() (idlest *client) {
	all.mu.Lock()
	defer all.mu.Unlock()
	var longest time.Duration
	looked := 0
	for c := range all.open { // begins anywhere
		if waited := c.waited(); waited > longest {
			longest = waited
			idlest = c
		}
		looked++
		if looked == idleSample {
			break
		}
	}
	delete(all.open, idlest)
	return idlest
}

func (all *clients) remove(c *client) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.open, c)
}

func (all *clients) count() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.open)
}

func crowded(why string) *problem {
	return &problem{status: http.StatusServiceUnavailable, kind: "crowded", detail: why}
}

// sendProblem does not block: nothing else was written, so the socket accepts the few bytes. The deadline is for other kinds of connections.
func sendProblem(conn net.Conn, p *problem) {
	if conn.SetWriteDeadline(time.Now().Add(100*time.Millisecond)) != nil {
		return
	}
	body := p.body()
	// If this fails, the client is gone.
	_, _ = fmt.Fprintf(conn, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s",
		p.status, http.StatusText(p.status), problemType, len(body), body)
}
