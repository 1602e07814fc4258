package admin

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// conns are the open connections.
type conns struct {
	mu    sync.Mutex
	waits map[net.Conn]time.Time // since when the node waits for the client; zero while it serves a request
}

type connKey struct{}

// add makes room for a connection by closing the one that the node has waited for longest. It reports false if the node is answering on
// all of them.
func (c *conns) add(conn net.Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waits) >= maxConns {
		var idlest net.Conn
		for other, since := range c.waits {
			if !since.IsZero() && (idlest == nil || since.Before(c.waits[idlest])) {
				idlest = other
			}
		}
		if idlest == nil {
			return false
		}
		_ = idlest.Close() // its client connects again if it needs to
		delete(c.waits, idlest)
	}
	c.waits[conn] = time.Now()
	return true
}

func (c *conns) set(conn net.Conn, waits time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, open := c.waits[conn]; open {
		c.waits[conn] = waits
	}
}

// note keeps the place of a connection while its request is served. A client can delay its body, and
// the reading of its answer. So neither keeps the place.
func (c *conns) note(next http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		conn := r.Context().Value(connKey{}).(net.Conn)
		if r.ContentLength == 0 {
			c.set(conn, time.Time{})
		} else {
			c.set(conn, time.Now())
		}
		next.ServeHTTP(out, r)
		c.set(conn, time.Now())
	})
}

// follow gets the changes of a connection's state from net/http.
func (c *conns) follow(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateIdle:
		c.set(conn, time.Now())
	case http.StateClosed:
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.waits, conn)
	}
}

// listener accepts a connection if there is a place for it.
type listener struct {
	net.Listener
	conns *conns
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil || l.conns.add(conn) {
			return conn, err
		}
		_ = conn.Close()
	}
}
