// Package clustertime gives all nodes one time that no single system clock decides.
//
// Cluster time passes evenly, and all stored deadlines use it. Wall time is cluster time plus an offset, which follows the steps that a
// majority of the system clocks shares. See docs/decisions/0108-cluster-time.md.
//
// # Invariants
//
//   - A step of a system clock changes only the offset. So keys and locks keep their remaining time.
//   - The time is only an estimate until the clock is settled.
package clustertime

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// Config is what a [Clock] needs from its node. All fields but Saved are required.
type Config struct {
	Self   string
	Log    *slog.Logger
	Voters func() []string // whose clocks count
	Nodes  func() []string // all, with this one
	// Ask calls [Clock.Reading] of another node.
	Ask func(ctx context.Context, node string) (Reading, error)
	// Offset returns the wall offset, and the epoch of its cluster map.
	Offset func() (offset time.Duration, epoch uint64)
	// SetOffset changes the cluster map if this node may. It is called again until the offset has changed.
	SetOffset func(ctx context.Context, offset time.Duration)
	// Save stores a cluster time. Saved is the last one of an earlier run, or 0.
	Save  func(time.Duration) error
	Saved time.Duration
	// Changed is called after a jump of the cluster time, and when the system clock turns out wrong. It must not block.
	Changed func()
}

// Clock is the time of one node. Any goroutine may use it.
type Clock struct {
	cfg     Config
	uptime  *uptime
	system  atomic.Pointer[func() time.Time]
	course  atomic.Pointer[course] // stored under mu
	settled atomic.Bool            // the same
	found   atomic.Pointer[findings]
	wake    tasks.Signal
	hasTime chan struct{} // closed when the clock settles
	// offsetLost: the node has run before, but has no map. The old maps that it replays have old offsets. Start sets it.
	offsetLost bool

	mu         sync.Mutex
	eagerUntil time.Duration // the uptime until which a step need not last
}

// findings are those of the last round. Their times are counted back to the node's start.
type findings struct {
	system   time.Duration // this node's clock
	majority span          // the system clocks, if they agree
	agreed   bool
	answered bool // a majority of the voters
}

// New returns a clock that is not settled. It needs Start and Run.
func New(cfg Config) *Clock {
	c := &Clock{cfg: cfg, uptime: newUptime(asleep), wake: tasks.NewSignal(), hasTime: make(chan struct{})}
	c.found.Store(new(findings))
	c.useSystemClock(time.Now)
	return c
}

func (c *Clock) useSystemClock(now func() time.Time) {
	c.system.Store(&now)
	origin := c.cfg.Saved
	if origin == 0 {
		origin = c.systemTime() - c.uptime.now()
	}
	c.course.Store(&course{origin: origin})
}

type systemClockKey struct{}

// WithSystemClock returns a context for [Clock.Start], which gives a simulated machine a system clock of its own.
func WithSystemClock(ctx context.Context, now func() time.Time) context.Context {
	return context.WithValue(ctx, systemClockKey{}, now)
}

func (c *Clock) systemTime() time.Duration { return time.Duration((*c.system.Load())().UnixNano()) }

func (c *Clock) clusterTime() time.Duration {
	uptime := c.uptime.now()
	return uptime + c.course.Load().originAt(uptime)
}

// Now returns the cluster time in ms since the Unix epoch. It is only an estimate until the clock is settled.
func (c *Clock) Now() int64 { return c.clusterTime().Milliseconds() }

// Time is Now at full resolution.
func (c *Clock) Time() time.Time { return time.Unix(0, int64(c.clusterTime())) }

// Settled reports whether this node has the cluster time.
func (c *Clock) Settled() bool { return c.settled.Load() }

// Reading answers another node.
func (c *Clock) Reading() Reading {
	r := Reading{Settled: c.Settled(), System: c.systemTime()}
	r.Offset, r.Epoch = c.cfg.Offset()
	if r.Settled || c.cfg.Saved != 0 {
		r.Cluster = c.clusterTime()
	}
	return r
}

// Recall takes the time of a stored entry, in ms. It may be later than the saved time. One that is much later is not from cluster time.
func (c *Clock) Recall(ms int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Now() < ms && ms <= (c.cfg.Saved+2*savePeriod).Milliseconds() {
		c.startLocked(time.Duration(ms)*time.Millisecond - c.uptime.now())
	}
}

func (c *Clock) settle(origin time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Settled() {
		return
	}
	c.startLocked(origin)
	c.settled.Store(true)
	close(c.hasTime)
}

func (c *Clock) startLocked(origin time.Duration) {
	c.course.Store(&course{origin: origin})
	c.eagerUntil = c.uptime.now() + eagerTime
	c.wake.Send()
	c.cfg.Changed()
}

// correct adds to the cluster time, unless its course has changed since a round began.
func (c *Clock) correct(polled *course, by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.course.Load() != polled {
		return
	}
	now := c.uptime.now()
	if by.Abs() < Tolerance {
		c.course.Store(&course{origin: polled.originAt(now), correction: by, since: now})
		return
	}
	c.course.Store(&course{origin: polled.originAt(now) + by})
	c.cfg.Changed()
	c.cfg.Log.Warn("this node takes the cluster time of the majority; check the machine's clock source", "reason", "it was off by "+by.Abs().Round(time.Second).String())
}

// Status is the result of the last round. Differences within the tolerance count as 0.
type Status struct {
	Agreed   bool          // the system clocks of a majority agree
	Disputed bool          // a majority has answered, and they do not
	Skew     time.Duration // how far this node's system clock is ahead of the majority's
	Step     time.Duration // how far the majority's are ahead of wall time
}

// Status calls no other node.
func (c *Clock) Status() Status {
	found := c.found.Load()
	offset, _ := c.cfg.Offset()
	return Status{Agreed: found.agreed, Disputed: found.answered && !found.agreed, Skew: -found.wayToMajority(found.system), Step: c.stepFrom(offset)}
}

func (c *Clock) stepFrom(offset time.Duration) time.Duration {
	if !c.Settled() {
		return 0
	}
	return c.found.Load().wayToMajority(c.course.Load().originAt(c.uptime.now()) + offset)
}

func (f *findings) wayToMajority(from time.Duration) time.Duration {
	if !f.agreed || f.majority.from(from).Abs() < Tolerance {
		return 0
	}
	return f.majority.middle() - from
}

// AwaitsOffset reports whether the node has just started with a wall time that is about to change.
func (c *Clock) AwaitsOffset() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.uptime.now() < c.eagerUntil && c.Status().Step != 0
}

// Check notices a sleep of the machine, and a step of its clock. One goroutine must call it several times a second.
func (c *Clock) Check() {
	slept := c.uptime.addSleep()
	stepped := c.systemTime() - c.uptime.now() - c.found.Load().system
	if slept || stepped.Abs() >= Tolerance {
		c.wake.Send()
	}
}
