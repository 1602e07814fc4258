package httpapi

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Requests that wait for something to happen: for a lock, or for changes. They take places of their own, so they keep nobody out who
// does not wait. They end with their client, with their time, and with the server's Shutdown.

// longestWait is how long a request may wait for something to happen.
const longestWait = op.MaxWait * 5 * time.Millisecond

// waitOf returns the field wait of a document.
func waitOf(text *string) (time.Duration, *problem) {
	wait, p := duration("wait", text, 0)
	if wait > longestWait {
		return 0, invalid("wait", "is %v; the limit is %v, then ask again", wait, longestWait)
	}
	return wait, p
}

// patient returns a context for a request that may wait so long for something to happen.
func (c *call) patient(wait time.Duration) (context.Context, context.CancelFunc, *problem) {
	ctx, cancel := context.WithTimeout(c.context(), wait+c.server.cfg.RequestTimeout)
	if wait == 0 {
		return ctx, cancel, nil
	}
	if p := c.move(c.server.waiting); p != nil {
		cancel()
		return nil, nil, p
	}
	stop := context.AfterFunc(c.server.patience, cancel)
	return ctx, func() { stop(); cancel() }, nil
}

// impatient returns the problem of a request that may have waited. If that has ended because the node is stopping, it says so.
func (c *call) impatient(err error) *problem {
	if c.place == c.server.waiting && c.server.patience.Err() != nil {
		return failure(op.Unavailable("this node is stopping; ask another one"))
	}
	return trouble(err)
}

// streams are the watches whose answers have no end. If there are too many, the oldest one ends. Its client connects again, and goes
// on from the last event. So nobody can keep others out with streams.
type streams struct {
	most int
	mu   sync.Mutex
	open []*follower // the oldest first
}

type follower struct{ end context.CancelFunc }

// enter adds a stream, which end ends. Call leave at its end.
func (s *streams) enter(end context.CancelFunc) (leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	added := &follower{end}
	if s.open = append(s.open, added); len(s.open) > s.most {
		s.open[0].end()
		s.open = slices.Delete(s.open, 0, 1)
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.open = slices.DeleteFunc(s.open, func(other *follower) bool { return other == added }) // nothing if it was the oldest
	}
}
