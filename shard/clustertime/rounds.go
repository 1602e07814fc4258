package clustertime

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file asks other nodes for their times, and acts on the answers.

const (
	// The pauses between two rounds: usually, while clocks differ, and while the node starts.
	calmPause    = 5 * time.Second
	troublePause = time.Second
	startPause   = 50 * time.Millisecond

	// roundTimeout bounds a round, and so the error of its readings.
	roundTimeout = time.Second
	// startWait is how long Start waits for the cluster time. forceWait is how long a leader waits for clocks that agree.
	startWait = 100 * time.Millisecond
	forceWait = 2 * time.Second

	// stepTime is how long a step must last before wall time follows. For eagerTime after a start, it follows at once.
	stepTime  = 10 * time.Second
	eagerTime = 5 * time.Second

	savePeriod = time.Minute
)

// Start gets the cluster time, if that is possible without delay.
func (c *Clock) Start(ctx context.Context) {
	if now, simulated := ctx.Value(systemClockKey{}).(func() time.Time); simulated {
		c.useSystemClock(now)
	}
	_, epoch := c.cfg.Offset()
	c.offsetLost = c.cfg.Saved != 0 && epoch == 0
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	c.startRound(ctx)
}

// Settle returns when this node has the cluster time. That takes a few seconds at most.
func (c *Clock) Settle(ctx context.Context) {
	if c.Settled() {
		return
	}
	for end := time.Now().Add(forceWait); !c.Settled(); {
		c.startRound(ctx)
		if c.Settled() {
			return
		}
		all := c.poll(ctx, c.cfg.Nodes(), poll.hasTwoRunningNodes)
		if ctx.Err() != nil {
			return
		}
		if len(all.settledClocks()) > 0 || time.Now().After(end) {
			c.settle(all.forcedStart(c.offsetLost))
			return
		}
		tasks.Pause(ctx, startPause)
	}
}

// startRound settles the clock if running nodes or the clocks of the voters tell the cluster time.
// The clocks count only after every node has had its time to answer, since a running node knows better.
func (c *Clock) startRound(ctx context.Context) {
	voters := c.joinRunningVoters(ctx, poll.confirmsRunningTime)
	if c.Settled() {
		return
	}
	start, agreed := voters.agreedStart(Tolerance)
	if !agreed || c.offsetLost || voters.hasNewerMap() {
		return
	}
	others := c.poll(ctx, c.nonVoters(), poll.hasTwoRunningNodes)
	if running, found := others.runningTime(); found {
		c.settle(running)
		return
	}
	if ctx.Err() == nil {
		c.settle(start)
	}
}

// joinRunningVoters polls the voters, and settles the clock if one of them has the cluster time.
func (c *Clock) joinRunningVoters(ctx context.Context, enough func(poll) bool) poll {
	voters := c.poll(ctx, c.cfg.Voters(), enough)
	if c.Settled() { // these findings may be incomplete
		return voters
	}
	c.publish(voters)
	if start, found := voters.runningTime(); found {
		c.settle(start)
	}
	return voters
}

// watchVoters notices that a voter has settled while startRound still waits for a silent node.
func (c *Clock) watchVoters(ctx context.Context) {
	for !c.Settled() && tasks.Pause(ctx, startPause) {
		c.joinRunningVoters(ctx, poll.agrees)
	}
}

func (c *Clock) nonVoters() []string {
	voters := c.cfg.Voters()
	return slices.DeleteFunc(slices.Clone(c.cfg.Nodes()), func(node string) bool { return slices.Contains(voters, node) })
}

// Run keeps the time until ctx ends.
func (c *Clock) Run(ctx context.Context) {
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { c.watchVoters(ctx) })
	for asked := time.Now(); !c.Settled() && ctx.Err() == nil; {
		c.startRound(ctx)
		if !c.Settled() && time.Since(asked) > calmPause {
			asked = time.Now()
			c.joinRunningNodes(ctx)
		}
		tasks.Pause(ctx, startPause)
	}
	background.Go(func() { c.keepSaving(ctx) })
	var step lastingStep
	for ctx.Err() == nil {
		polled := c.course.Load()
		p := c.poll(ctx, c.cfg.Voters(), func(poll) bool { return false })
		c.correct(polled, p.correction())
		c.publish(p)
		c.follow(ctx, &step)
		select {
		case <-ctx.Done():
		case <-c.wake:
		case <-time.After(c.untilRound()):
		}
	}
}

// joinRunningNodes is for a cluster whose voters are down.
func (c *Clock) joinRunningNodes(ctx context.Context) {
	all := c.poll(ctx, c.cfg.Nodes(), func(poll) bool { return false })
	if start, found := all.runningTime(); found {
		c.settle(start)
	}
}

func (c *Clock) untilRound() time.Duration {
	switch {
	case c.AwaitsOffset():
		return startPause
	case c.Status() != Status{Agreed: true}:
		return troublePause
	}
	return calmPause
}

func (c *Clock) publish(p poll) {
	found := &findings{system: p.own.System, answered: len(p.samples) >= p.quorum}
	found.majority, found.agreed = agreement(p.systemClocks(), p.quorum, Tolerance)
	before := c.Status().Skew
	c.found.Store(found)
	if before == 0 && c.Status().Skew != 0 {
		c.cfg.Changed()
	}
}

// lastingStep is a step that each round has found since some time.
type lastingStep struct {
	size  time.Duration
	since time.Time
}

// follow changes the offset after a step that has lasted.
func (c *Clock) follow(ctx context.Context, step *lastingStep) {
	offset, _ := c.cfg.Offset()
	size := c.stepFrom(offset)
	if size == 0 || (size-step.size).Abs() >= Tolerance {
		*step = lastingStep{size, time.Now()}
	}
	if size != 0 && (time.Since(step.since) >= stepTime || c.AwaitsOffset()) {
		c.cfg.SetOffset(ctx, offset+size)
	}
}

func (c *Clock) keepSaving(ctx context.Context) {
	for running := c.Settled(); running; running = tasks.Pause(ctx, savePeriod) {
		if err := c.cfg.Save(c.clusterTime()); err != nil {
			c.cfg.Log.Debug("the cluster time cannot be saved", "err", err) // the monitor warns of a bad disk
		}
	}
}

// poll asks nodes at once. It ends when all have answered or failed, or when it has enough samples.
// The poll of a starting node also ends when another goroutine settles the clock.
func (c *Clock) poll(ctx context.Context, nodes []string, enough func(poll) bool) poll {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	p := poll{quorum: majorityOf(len(nodes))}
	p.own, _ = c.measure(func() (Reading, error) { return c.Reading(), nil })
	answers := make(chan *sample, len(nodes)) // nil for a failure
	pending := 0
	for _, node := range nodes {
		if node == c.cfg.Self {
			p.samples = append(p.samples, p.own)
			continue
		}
		pending++
		calls.Go(func() { answers <- c.ask(ctx, node) })
	}
	var settles <-chan struct{}
	if !p.own.Settled {
		settles = c.hasTime
	}
	for ; pending > 0 && !enough(p); pending-- {
		select {
		case <-settles:
			return p
		case answer := <-answers:
			if answer != nil {
				p.samples = append(p.samples, *answer)
			}
		}
	}
	return p
}

func (c *Clock) ask(ctx context.Context, node string) *sample {
	read := func() (Reading, error) { return c.cfg.Ask(ctx, node) }
	s, err := c.measure(read)
	if err == nil && !c.Settled() && s.margin > 2*leastError { // the call may have waited for its connection
		again, againErr := c.measure(read)
		if againErr == nil && again.margin < s.margin {
			s = again
		}
	}
	if err != nil || s.margin > roundTimeout { // this process was paused
		return nil
	}
	return &s
}

func (c *Clock) measure(read func() (Reading, error)) (sample, error) {
	asked := c.uptime.now()
	r, err := read()
	oneWay := (c.uptime.now() - asked) / 2
	r.System -= asked + oneWay
	r.Cluster -= asked + oneWay
	return sample{r, oneWay + leastError}, err
}
