package migrate

import (
	"context"
	"errors"
	"sync"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

var errFailedOver = errors.New("the shard has a new master")

// shardState is a follower's report to the coordinator.
type shardState struct {
	status    Status // without a phase until the follower has tried the source
	master    shard
	policy    string     // the source's maxmemory-policy
	inventory *inventory // of the last dump that this process has read, or nil
	copied    bool       // the cluster has a whole copy
	busy      bool       // the source has had writes lately
	caughtUp  int64      // the finish request for which the cluster has all writes, or 0

	libraries      []string
	librariesKnown bool // is never set for a whole scope, which stores its libraries itself
}

// stream connects the coordinator with the follower of a shard. It outlasts the follower, which ends at a failover.
type stream struct {
	source  int    // the position in the plan
	journal string // the name
	wake    tasks.Signal

	mu        sync.Mutex
	master    shard
	interrupt context.CancelCauseFunc // of the present follower, or nil
	state     shardState
}

// attach returns the master for a new follower. interrupt is called if that changes.
func (s *stream) attach(interrupt context.CancelCauseFunc) shard {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupt = interrupt
	return s.master
}

func (s *stream) currentMaster() shard {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.master
}

func (s *stream) setMaster(master shard) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed := master.node != s.master.node || master.Address != s.master.Address
	s.master = master
	if changed && s.interrupt != nil {
		s.interrupt(errFailedOver)
	}
}

func (s *stream) currentState() shardState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// setState reports whether the coordinator must see the state before its next beat.
func (s *stream) setState(state shardState) (urgent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.state
	s.state = state
	newPhase := state.status.Phase != old.status.Phase || state.copied != old.copied
	return newPhase || state.inventory != old.inventory || state.caughtUp != old.caughtUp
}
