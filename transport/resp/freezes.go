package resp

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// While a process is frozen, its clients give up and continue at another node. Their last commands stay in its sockets. A former master of
// Redis loses such writes. This node would forward them, and an old SET or unlock would undo a newer one. So it refuses them.

const (
	freezeTime = 2 * time.Second // the shortest gap between two ticks that counts
	freezeTick = freezeTime / 4
	thawTime   = 2 * time.Second // for reading what has arrived meanwhile

	errAbandoned = wire.Error("TRYAGAIN the client has closed its connection while this node was frozen, so the command has not run")
)

// freezeDetector notices that the process has not run for a while. Its times are uptimes.
type freezeDetector struct {
	vouched atomic.Int64 // the last tick outside thawTime

	// Only tick uses these.
	last, thawed time.Duration
}

func (d *freezeDetector) tick(now time.Duration) {
	if now-d.last > freezeTime {
		d.thawed = now + thawTime
	}
	d.last = now
	if now >= d.thawed {
		d.vouched.Store(int64(now))
	}
}

// wasFrozen is true from the end of a freeze on, even before the next tick.
func (d *freezeDetector) wasFrozen(now time.Duration) bool {
	return now-time.Duration(d.vouched.Load()) > freezeTime
}

func (s *Server) detectFreezes(ctx context.Context) {
	for tasks.Pause(ctx, freezeTick) {
		s.freezes.tick(s.admin.Uptime())
	}
}

// isAbandoned reports whether the client may have repeated a command at another node long ago.
func (c *conn) isAbandoned(q *command.Request) bool {
	return c.server.freezes.wasFrozen(q.Begun) && len(c.server.peers.Others()) > 0 && c.socket.Ending()
}
