package shard

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/health"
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

// stopConfig has the dependencies of [newStopCheck].
type stopConfig struct {
	self     string
	witness  bool
	current  func() *placement.Map
	statuses func(ctx context.Context, nodes []string) []op.NodeStatus
}

// stopCheck decides whether this node may stop. Any client may ask, so other nodes are asked at most once in stopCheckAge.
type stopCheck struct {
	stopConfig

	mu  sync.Mutex // not held while others are asked
	at  time.Time  // of the last answer
	err error      // that answer

	told    time.Time // the last call of MayStopAsTold
	opposed time.Time // the last time that a node was not told to stop
	claimed time.Time // the start of a witness's last check, unless that has said no
}

// newStopCheck returns the check of a node that has not been told to stop.
func newStopCheck(c stopConfig) *stopCheck {
	return &stopCheck{stopConfig: c}
}

// hasClaimed reports whether a witness is about to stop.
func (c *stopCheck) hasClaimed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.claimed) < stopRequestAge
}

// isTold reports whether the node waits to stop.
func (c *stopCheck) isTold() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.told) < stopRequestAge
}

func (c *stopCheck) tell() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.told) >= stopRequestAge {
		c.opposed = time.Now()
		c.at = time.Time{} // the last answer was for a node that was not told
	}
	c.told = time.Now()
}

func (c *stopCheck) isShutdown() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at.Sub(c.opposed) >= shutdownTime
}

// MayStopAsTold is [Node.MayStop] for a node that will stop as soon as it may. Call it again and again. It also returns nil when all
// nodes that answer have been waiting to stop for 15 s.
func (n *Node) MayStopAsTold(ctx context.Context) error {
	n.stopCheck.tell()
	err := n.MayStop(ctx)
	if n.stopCheck.isShutdown() {
		return nil
	}
	return err
}

func keepsRunning(s op.NodeStatus) bool { return s.State != health.StateDown && !s.ToldToStop }

// MayStop returns nil if each group keeps a working majority without this node. Otherwise the error gives the reason in one sentence.
// It also returns nil where waiting cannot help: for a group with one wanted replica, and in a cluster of fewer than three nodes.
func (n *Node) MayStop(ctx context.Context) error {
	if n.meta.Load() == nil || n.MapEpoch() == 0 {
		return nil // it serves no group yet
	}
	return n.stopCheck.mayStop(ctx)
}

// mayStop returns nil if each group keeps a working majority without this node.
func (c *stopCheck) mayStop(ctx context.Context) error {
	c.mu.Lock()
	if time.Since(c.at) < stopCheckAge {
		defer c.mu.Unlock()
		return c.err
	}
	c.at, c.err = time.Now(), op.Unavailable("%s is asking the other nodes; try again", c.self)
	yields := c.witness && time.Since(c.told) < stopRequestAge
	if yields {
		c.claimed = c.at
	}
	c.mu.Unlock()

	var err error
	answers := c.statuses(ctx, health.Neighbours(c.self, *c.current()))
	for i, s := range answers {
		if yields && s.ToldToStop {
			answers[i].State = health.StateDraining
		}
	}
	if groups := health.GroupsNeeding(c.self, *c.current(), answers); len(groups) > 0 {
		err = op.Unavailable("%s must not stop: %s would have no working majority; see ringraft cluster status", c.self, health.GroupNames(groups))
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
