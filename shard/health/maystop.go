package health

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

// This file decides whether a node may stop. A rolling restart must keep each majority, but the shutdown of a whole cluster must not
// wait for one. See "Stopping in turn" in docs/decisions/0046-members.md.
//
// Several nodes may be told to stop at once. A node that finds its groups safe claims its turn: its status says that it is stopping. Then it
// looks again. So of two nodes, at least one sees the other's claim, and withdraws. If both do, chance decides who tries first.

const (
	stopCheckAge = 250 * time.Millisecond
	// claimBackoff is the longest pause after a withdrawn claim.
	claimBackoff = time.Second
	// stopRequestAge is how long a node counts as told to stop after Await has returned. A hook's signal comes within that time.
	stopRequestAge = 30 * time.Second
	// maxPatience is the longest time for which a node waits although that seems futile. A short fault of the network must not look like a
	// shutdown.
	maxPatience = 15 * time.Second
	// joinTime bounds the wait for the other nodes of a shutdown, and joinPoll is the time between two looks at them.
	joinTime = 2 * time.Second
	joinPoll = 10 * time.Millisecond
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

	requested time.Time // the last time that Await has asked
	hopeful   time.Time // the last time that waiting could help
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

// Await is for a node that will stop as soon as it may. It returns nil when the node has its turn, or when waiting has been futile for a
// fifth of the limit, or for maxPatience. After the limit or the end of ctx, it returns why the node is still needed.
func (c *StopCheck) Await(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	patience := min(limit/5, maxPatience)
	for {
		c.noteRequest()
		err := c.MayStop(ctx)
		if err == nil {
			return nil
		}
		if c.futileFor() >= patience {
			c.Log.Info("node stops, because waiting cannot help: all nodes that answer are stopping, or its groups have no majority anyway")
			c.joinShutdown(ctx)
			return nil
		}
		if !tasks.Pause(ctx, stopCheckAge) {
			return c.lastReason()
		}
	}
}

// Withdraw notes that the node keeps running after all. Call it after Await has returned.
func (c *StopCheck) Withdraw() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requested = time.Time{}
	c.granted = time.Time{}
}

func (c *StopCheck) noteRequest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.requested) >= stopRequestAge {
		c.hopeful = time.Now()
		c.expires = time.Time{} // the last answer was for a node that was not told
		c.logged = ""
	}
	c.requested = time.Now()
}

func (c *StopCheck) futileFor() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at.Sub(c.hopeful)
}

// lastReason does not come from a check that was cut short, in which all nodes seem to be down.
func (c *StopCheck) lastReason() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.New(cmp.Or(c.logged, c.Self+" has not heard from the other nodes in time"))
}

// joinShutdown lets the last nodes of a cluster stop together. Each needs the others to complete the archive.
func (c *StopCheck) joinShutdown(ctx context.Context) {
	c.mu.Lock()
	c.granted = time.Now()
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	stillWaits := func(s clusterop.NodeStatus) bool { return s.ToldToStop && s.State != StateDraining }
	nodes := Neighbours(c.Self, *c.Map())
	for len(nodes) > 0 && ctx.Err() == nil {
		answers := c.Statuses(ctx, nodes)
		nodes = nil
		for _, s := range answers {
			if stillWaits(s) {
				nodes = append(nodes, s.Node)
			}
		}
		if len(nodes) > 0 {
			tasks.Pause(ctx, joinPoll)
		}
	}
}

// MayStop returns nil if each group keeps a working majority without this node.
func (c *StopCheck) MayStop(ctx context.Context) error {
	if !SurvivesStops(*c.Map()) {
		return nil
	}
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
	futile := told && err != nil && ctx.Err() == nil && isWaitFutile(c.Self, *c.Map(), answers)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.endCheckLocked(err)
	if !futile {
		c.hopeful = c.at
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
	return answers, MayStop(c.Self, *c.Map(), answers)
}

// MayStop returns nil if each group keeps a working majority without a node. Otherwise the error gives the reason in one sentence. The
// answers must include those of the node's [Neighbours].
func MayStop(node string, m placement.Map, answers []clusterop.NodeStatus) error {
	groups := groupsNeeding(node, m, answers)
	if len(groups) == 0 {
		return nil
	}
	return op.Unavailable("%s must not stop: %s would have no working majority%s; see ringraft cluster status", node, groupNames(groups), causeOfNeed(node, m, answers))
}

// causeOfNeed returns the clause that says why the other nodes are not enough, or "".
func causeOfNeed(node string, m placement.Map, answers []clusterop.NodeStatus) string {
	var away []string
	for _, s := range answers {
		if s.Node != node && isAway(s) {
			away = append(away, s.Node)
		}
	}
	if len(away) > 0 {
		return ", since " + names(away) + plural(len(away), " is", " are") + " stopping or down"
	}
	problems := Diagnose(m, answers).Problems
	for _, p := range problems {
		if p.Cause == BrokenLink {
			return ", since " + p.linkFact()
		}
	}
	for _, p := range problems {
		if p.Cause == Behind && !slices.Contains(p.Nodes, node) {
			return ", since " + names(p.Nodes) + plural(len(p.Nodes), " has", " have") + " not caught up"
		}
	}
	return ""
}

func isAway(s clusterop.NodeStatus) bool { return s.State == StateDraining || s.State == StateDown }

// SurvivesStops reports whether a cluster is built to work without one of its nodes.
func SurvivesStops(m placement.Map) bool { return len(m.Nodes) >= 3 && m.WantedCopies() > 1 }

// isWaitFutile reports whether all nodes that answer are told to stop, or the groups that need a node have no majority even with it.
func isWaitFutile(node string, m placement.Map, answers []clusterop.NodeStatus) bool {
	keepsRunning := func(s clusterop.NodeStatus) bool { return !isAway(s) && !s.ToldToStop }
	if !slices.ContainsFunc(answers, keepsRunning) {
		return true
	}
	var lost []uint64
	for _, p := range Diagnose(m, answers).Problems {
		if p.Cause == NoMajority {
			lost = append(lost, p.Groups...)
		}
	}
	works := func(group uint64) bool { return !slices.Contains(lost, group) }
	return !slices.ContainsFunc(groupsNeeding(node, m, answers), works)
}
