package session

import (
	"sync/atomic"

	"github.com/ringraft/ringraft/server/resp/internal/waiting"
)

// Census counts the sessions of a server by their state, so that INFO need not look at each. A session must leave these states before
// its connection ends.
type Census struct {
	Blocked, Subscribing, Watching atomic.Int64

	Node *Census // if this one is that of a port, and a part of the node's
}

// recount moves a session into a count, or out of it.
func recount(count *atomic.Int64, before, after bool) {
	switch {
	case after && !before:
		count.Add(1)
	case before && !after:
		count.Add(-1)
	}
}

// SetBlocked says with which waiter a blocking command sleeps. nil ends that.
func (s *Session) SetBlocked(w *waiting.Waiter) {
	before := s.Blocked.Swap(w)
	for census := s.Census; census != nil; census = census.Node {
		recount(&census.Blocked, before != nil, w != nil)
	}
}
