package health

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// This file decides whether a node may stop. A rolling restart must keep each majority, but the shutdown of a whole cluster must not
// wait for one.
//
// A witness and a data node may be told to stop at once, because Kubernetes updates them separately. The witness yields: it counts nodes
// that were told as stopping, and says that it is stopping itself before it looks. So at least one of them sees the other.

const (
	stopCheckAge = 250 * time.Millisecond
	// stopRequestAge is how long a node counts as told to stop after its last call of MayStopAsTold.
	stopRequestAge = 30 * time.Second
	// shutdownTime is how long all nodes that answer must be told to stop. A short fault of the network must not look like a shutdown.
	shutdownTime = 15 * time.Second
)

// StopConfig has the dependencies of [NewStopCheck].
type StopConfig struct {
	Self     string
	Witness  bool
	Map      func() *placement.Map
	Statuses func(ctx context.Context, nodes []string) []op.NodeStatus
}

// StopCheck decides whether this node may stop. Any client may ask, so other nodes are asked at most once in stopCheckAge.
type StopCheck struct {
	StopConfig

	mu  sync.Mutex // not held while others are asked
	at  time.Time  // of the last answer
	err error      // that answer

	requested time.Time // the last call of MayStopAsTold
	opposed   time.Time // the last time that a node was not told to stop
	claimed   time.Time // the start of a witness's last check, unless that has said no
}

// NewStopCheck returns the check of a node that has not been told to stop.
func NewStopCheck(c StopConfig) *StopCheck {
	return &StopCheck{StopConfig: c}
}

// HasClaimed reports whether a witness is about to stop.
func (c *StopCheck) HasClaimed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.claimed) < stopRequestAge
}

// HasStopRequest reports whether the node waits to stop.
func (c *StopCheck) HasStopRequest() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.requested) < stopRequestAge
}

// NoteStopRequest notes that the node will stop as soon as it may.
func (c *StopCheck) NoteStopRequest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.requested) >= stopRequestAge {
		c.opposed = time.Now()
		c.at = time.Time{} // the last answer was for a node that was not told
	}
	c.requested = time.Now()
}

// IsShutdown reports whether all nodes that answer have been waiting to stop for shutdownTime.
func (c *StopCheck) IsShutdown() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at.Sub(c.opposed) >= shutdownTime
}

func keepsRunning(s op.NodeStatus) bool { return s.State != StateDown && !s.ToldToStop }

// MayStop returns nil if each group keeps a working majority without this node.
func (c *StopCheck) MayStop(ctx context.Context) error {
	c.mu.Lock()
	if time.Since(c.at) < stopCheckAge {
		defer c.mu.Unlock()
		return c.err
	}
	c.at = time.Now()
	c.err = op.Unavailable("%s is asking the other nodes; try again", c.Self)
	yields := c.Witness && time.Since(c.requested) < stopRequestAge
	if yields {
		c.claimed = c.at
	}
	c.mu.Unlock()

	var err error
	answers := c.Statuses(ctx, Neighbours(c.Self, *c.Map()))
	for i, s := range answers {
		if yields && s.ToldToStop {
			answers[i].State = StateDraining
		}
	}
	if groups := GroupsNeeding(c.Self, *c.Map(), answers); len(groups) > 0 {
		err = op.Unavailable("%s must not stop: %s would have no working majority; see ringraft cluster status", c.Self, GroupNames(groups))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = time.Now()
	c.err = err
	if err != nil {
		c.claimed = time.Time{}
	}
	if ctx.Err() != nil || slices.ContainsFunc(answers, keepsRunning) {
		c.opposed = c.at
	}
	return err
}
