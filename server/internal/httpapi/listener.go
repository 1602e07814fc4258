package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
)

// idleSample is how many connections are looked at to find an idle one. So a flood of clients costs little.
const idleSample = 32

// listener accepts connections. If all places are taken, a new one replaces an idle HTTP connection, or is refused. Unlike those of
// other protocols, an HTTP connection has no state, and its client expects that it ends.
type listener struct {
	net.Listener
	places   *stream.Places
	memory   *budget.Budget
	requests *reqlog.Log

	mu      sync.Mutex
	clients map[*client]struct{} // each has a place
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := newClient(conn, l.memory, l.requests.Samples())
		placed := l.add(c)
		if placed {
			return c, nil
		}
		c.account.Close()
		turnAway(conn, crowded(fmt.Sprintf("there are too many connections: the limit is %d", l.places.Limit())))
	}
}

func (l *listener) add(c *client) (placed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	free := l.places.Take(stream.Clients)
	if !free {
		idlest := l.idlestLocked()
		if idlest == nil {
			return false
		}
		delete(l.clients, idlest)
		idlest.giveWay()
	}
	l.clients[c] = struct{}{}
	return true
}

// idlestLocked returns the idlest of some connections, or nil if none of them is idle.
func (l *listener) idlestLocked() (idlest *client) {
	var longest time.Duration
	looked := 0
	for c := range l.clients { // begins anywhere
		if waited := c.waited(); waited > longest {
			longest = waited
			idlest = c
		}
		looked++
		if looked == idleSample {
			break
		}
	}
	return idlest
}

func (l *listener) remove(c *client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, placed := l.clients[c]; placed {
		delete(l.clients, c)
		l.places.Leave(stream.Clients)
	}
}

func (l *listener) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.clients)
}

// follow gets the changes of a connection's state from net/http.
func (l *listener) follow(conn net.Conn, state http.ConnState) {
	c := conn.(*client)
	switch state {
	case http.StateIdle:
		c.held.Set(0)
		c.enter(idle)
		if c.account.Ended() {
			_ = c.Close()
		}
	case http.StateClosed:
		c.account.Close()
		l.remove(c)
	}
}
