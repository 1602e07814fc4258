package resp

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// MONITOR shows the commands of this node's Redis clients as they arrive. A monitor that does not read is disconnected, like a subscriber.

// monitors are the connections that have sent MONITOR. The zero value has none.
type monitors struct {
	some atomic.Bool // each command asks, so it needs no lock

	mu      sync.Mutex
	allowed map[*conn]func() bool // whether its user still has the right
}

func (m *monitors) any() bool { return m.some.Load() }

func monitor(c *conn, q command.Request, _ *wire.Reply) error {
	m, user := &c.server.monitors, c.session.User()
	c.session.Relabel(func(l *session.Label) { l.Monitors = true })
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.allowed == nil {
		m.allowed = map[*conn]func() bool{}
	}
	m.allowed[c] = func() bool { return q.Forbidden(user) == "" }
	m.some.Store(true)
	c.Push(wire.NewStatusPush("OK")) // under the lock, so that it comes before the first line
	return nil
}

// remove must be called by the reader of c.
func (m *monitors) remove(c *conn) {
	if !c.session.Label().Monitors {
		return
	}
	c.session.Relabel(func(l *session.Label) { l.Monitors = false })
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.allowed, c)
	m.some.Store(len(m.allowed) > 0)
}

// show sends a line to all monitors, unless it is nil.
func (m *monitors) show(clock func() time.Time, line []byte) {
	if line == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := clock()
	push := wire.NewStatusPush(fmt.Sprintf("%d.%06d %s", now.Unix(), now.Nanosecond()/1000, line))
	for c, allowed := range m.allowed {
		if allowed() {
			c.Push(push)
		}
	}
}
