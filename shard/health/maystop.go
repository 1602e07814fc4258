package health

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// This file decides whether a node may stop. A rolling restart must keep each majority, but the shutdown of a whole cluster must not
// wait for one.
//
// Several nodes may be told to stop at once. A node that finds its groups safe claims its turn: its status says that it is stopping. Then it
// looks again. So of two nodes, at least one sees the other's claim, and withdraws. If both do, chance decides who tries first.

const (
	stopCheckAge = 250 * time.Millisecond
	// claimBackoff is the longest pause after a withdrawn claim.
	claimBackoff = time.Second
	// stopRequestAge is how long a node counts as told to stop after its last call of MayStopAsTold.
	stopRequestAge = 30 * time.Second
	// shutdownTime is how long all nodes that answer must be told to stop. A short fault of the network must not look like a shutdown.
	shutdownTime = 15 * time.Second
)

// StopCheck decides whether this node may stop. Any client may ask, so other nodes are checked at most once in stopCheckAge.
type StopCheck struct {
	Self     string
	Map      func() *placement.Map
	Statuses func(ctx context.Context, nodes []string) []clusterop.NodeStatus
	Log      *slog.Logger

	mu       sync.Mutex // not held while others are asked
	at       time.Time  // of the last answer
	err      error      // that answer
	expires  time.Time  // until then, it is repeated
	checking bool
	claiming bool   // the running check has claimed the turn
	logged   string // why the node is held

	requested time.Time // the last call of MayStopAsTold
	opposed   time.Time // the last time that a node was not told to stop
	granted   time.Time // the last time that a claim has held
}

// HasClaimed reports whether the node is about to stop.
func (c *StopCheck) HasClaimed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.claiming || time.Since(c.granted) < stopRequestAge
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
		c.expires = time.Time{} // the last answer was for a node that was not told
		c.logged = ""
	}
	c.requested = time.Now()
}

// IsShutdown reports whether all nodes that answer have been waiting to stop for shutdownTime.
func (c *StopCheck) IsShutdown() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at.Sub(c.opposed) >= shutdownTime
}

func keepsRunning(s clusterop.NodeStatus) bool { return s.State != StateDown && !s.ToldToStop }

// MayStop returns nil if each group keeps a working majority without this node.
func (c *StopCheck) MayStop(ctx context.Context) error {
	due, err := c.beginCheck()
	if !due {
		return err
	}
	told := c.HasStopRequest()
	answers, err := c.look(ctx)
	if told && err == nil {
		c.claim()
		answers, err = c.look(ctx)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.endCheckLocked(err)
	if ctx.Err() != nil || slices.ContainsFunc(answers, keepsRunning) {
		c.opposed = c.at
	}
	if told && err != nil && ctx.Err() == nil && c.logged != err.Error() {
		c.logged = err.Error()
		c.Log.Warn("node was told to stop, and keeps running until its groups can do without it", "reason", c.logged)
	}
	return err
}

// beginCheck returns the answer to give, unless a check is due.
func (c *StopCheck) beginCheck() (due bool, answer error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.checking:
		return false, op.Unavailable("%s is asking the other nodes; try again", c.Self)
	case time.Now().Before(c.expires):
		return false, c.err
	}
	c.checking = true
	return true, nil
}

func (c *StopCheck) claim() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.claiming = true
}

func (c *StopCheck) endCheckLocked(answer error) {
	c.at = time.Now()
	c.err = answer
	c.expires = c.at.Add(stopCheckAge)
	switch {
	case c.claiming && answer == nil:
		c.granted = c.at
	case c.claiming:
		c.expires = c.expires.Add(rand.N(claimBackoff))
	case answer == nil && time.Since(c.requested) < stopRequestAge: // it was told during the check, and has no claim
		c.expires = time.Time{}
	}
	c.checking = false
	c.claiming = false
}

// look asks the neighbours. The error says why this node must not stop.
func (c *StopCheck) look(ctx context.Context) ([]clusterop.NodeStatus, error) {
	answers := c.Statuses(ctx, Neighbours(c.Self, *c.Map()))
	var away []string
	for _, s := range answers {
		if s.Node != c.Self && (s.State == StateDraining || s.State == StateDown) {
			away = append(away, s.Node)
		}
	}
	groups := groupsNeeding(c.Self, *c.Map(), answers)
	if len(groups) == 0 {
		return answers, nil
	}
	cause := ""
	if len(away) > 0 {
		cause = ", since " + names(away) + plural(len(away), " is", " are") + " stopping or down"
	}
	for _, p := range Diagnose(*c.Map(), answers).Problems {
		if cause == "" && p.Cause == BrokenLink {
			cause = ", since " + p.linkFact()
		}
	}
	return answers, op.Unavailable("%s must not stop: %s would have no working majority%s; see ringraft cluster status", c.Self, groupNames(groups), cause)
}
