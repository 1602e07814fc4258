package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/caller"
)

// ConsumeOption is an option of [Outbox.Consume].
type ConsumeOption func(*consumer)

// ConsumeWorkers is how many events are handled at the same time, 16 by default. Those of one key are handled one after the other.
func ConsumeWorkers(n int) ConsumeOption {
	return func(c *consumer) { c.workers = make(chan struct{}, max(n, 1)) }
}

// ConsumeLease is how long other consumers wait for the events of a dead one, 10 ms to 30 days. The default is 30 s.
func ConsumeLease(d time.Duration) ConsumeOption { return func(c *consumer) { c.lease = d } }

// UntilEmpty ends [Outbox.Consume] when the group has handled all events.
func UntilEmpty() ConsumeOption { return func(c *consumer) { c.untilEmpty = true } }

// OnTrouble calls f with each error of a handler or of the cluster. Consume continues. Several goroutines may call f
// at once.
func OnTrouble(f func(error)) ConsumeOption { return func(c *consumer) { c.trouble = f } }

// RetryError is the error of a handler whose event must not come again for some time, to any consumer of the group.
type RetryError struct {
	Err   error
	After time.Duration // up to 30 days
}

func (e *RetryError) Error() string { return e.Err.Error() }
func (e *RetryError) Unwrap() error { return e.Err }

func pauseOf(err error) time.Duration {
	if retry, ok := errors.AsType[*RetryError](err); ok {
		return retry.After
	}
	return 0
}

// Consume calls handle with the events of the outbox that the group has not handled, and waits for more. The consumers
// of a group, in any processes, share them. A new group begins with the oldest event.
//
// An event counts as handled when handle returns nil. Otherwise it is tried again, after pauses that grow up to a
// minute, or as a [RetryError] says. Meanwhile, later events of its key wait. Events of some other keys may wait, too. If
// a consumer dies, others get its events after the lease. So an event can be handled more than once. The context of
// handle ends if the consumer has lost the event.
//
// Consume returns when ctx ends, with its error, or if the cluster refuses something. By then the cluster knows what was handled.
func (o Outbox) Consume(ctx context.Context, group string, handle func(context.Context, OutboxEvent) error, opts ...ConsumeOption) error {
	c := &consumer{outbox: o, group: group, handle: handle, lease: 30 * time.Second, trouble: func(error) {}, held: map[*eventPart]bool{}}
	ConsumeWorkers(16)(c)
	for _, opt := range opts {
		opt(c)
	}
	if err := checkConsumer(o, group, c.lease); err != nil {
		return err
	}
	return c.run(ctx)
}

func checkConsumer(o Outbox, group string, lease time.Duration) error {
	if lease < op.MinLease*time.Millisecond {
		return op.Invalid("lease", "is %v; it must be at least %d ms", lease, op.MinLease)
	}
	claim := outboxop.TakeEvents{Outbox: []byte(o.name), Group: []byte(group), Parts: []outboxop.EventReader{{Lease: leaseOf(lease)}}}
	if err := claim.Check(caller.Limits); err != nil {
		return err
	}
	return nil
}

// mostHeld is how many parts of an outbox a consumer has at the same time, at most. It is also how many events it reads at a time.
const mostHeld = 256

// consumer is a call of Consume. It reads what is new, takes it, handles it, and tells the cluster how far it has come:
//
//	follow, for each group of replicas -> handlePart, for each slot with events -> report, for many slots together
type consumer struct {
	outbox     Outbox
	group      string
	handle     func(context.Context, OutboxEvent) error
	workers    chan struct{} // has an element for each handler that runs
	lease      time.Duration
	untilEmpty bool
	trouble    func(error)

	stop    context.CancelCauseFunc
	loops   sync.WaitGroup
	room    chan struct{} // has an element for each part
	taking  chan struct{} // has an element while somebody waits for room
	reports *tasks.Rounds[report]

	mu   sync.Mutex
	held map[*eventPart]bool
}

// report says what has become of a part. told is closed when the cluster knows. It is nil for a part that is only to be kept.
type report struct {
	part *eventPart
	told chan struct{}
}

func (c *consumer) run(ctx context.Context) error {
	within, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c.stop = stop
	c.reports = tasks.NewRounds(func(ctx context.Context, reports []report) { c.report(ctx, within, reports) })
	c.room, c.taking = make(chan struct{}, mostHeld), make(chan struct{}, 1)
	defer c.reports.Close()
	c.loops.Go(func() { c.follow(within, 0, op.Slots-1) })
	var renewing sync.WaitGroup
	renewing.Go(func() { c.renew(within) })
	c.loops.Wait()
	err := context.Cause(within)
	stop(nil)
	renewing.Wait()
	return err
}

// follow takes the events in the slots first to last as they come.
func (c *consumer) follow(ctx context.Context, first, last uint16) {
	from := first
	var handling sync.WaitGroup
	defer handling.Wait()
	for failed := 0; ctx.Err() == nil; {
		if run := c.outbox.client.caller.Map().Slots.Run(first); run < last { // another group of replicas has the slots behind it
			rest := last
			c.loops.Go(func() { c.follow(ctx, run+1, rest) })
			last, from = run, first
		}
		ask := outboxop.ReadEvents{Group: []byte(c.group), First: first, Last: last, From: from, Limit: mostHeld, Wait: op.MaxWait}
		if c.untilEmpty {
			handling.Wait()
			ask.Wait = 0
		}
		parts, again, err := c.outbox.readEvents(ctx, ask)
		if err == nil && len(parts) > 0 {
			from = first + (parts[len(parts)-1].OnSlot-first+1)%(last-first+1)
			err = c.take(ctx, parts, &handling)
		}
		switch {
		case ctx.Err() != nil, errors.Is(err, errDivided):
		case errors.Is(err, ErrRefused) && !errors.Is(err, ErrOutOfMemory):
			c.stop(err)
		case err != nil:
			c.trouble(err)
			if err := c.outbox.client.caller.Pause(ctx, failed); err != nil {
				c.stop(err)
			}
			failed++
			continue
		case c.untilEmpty && len(parts) == 0 && again == 0:
			return
		case c.untilEmpty && len(parts) == 0:
			c.outbox.client.caller.Sleep(ctx, min(again, time.Second))
		}
		failed = 0
	}
}

// take takes parts, and starts to handle their events.
func (c *consumer) take(ctx context.Context, read []outboxop.EventPart, handling *sync.WaitGroup) error {
	if !c.reserve(ctx, len(read)) {
		return ctx.Err()
	}
	parts := newEventParts(read)
	sent := time.Now()
	err := c.outbox.claim(ctx, c.group, parts, c.lease)
	for _, p := range parts {
		if p.token == 0 || !p.has() {
			<-c.room
			continue
		}
		within, lose := context.WithCancel(ctx)
		p.mu.Lock()
		p.lose, p.lease = lose, time.AfterFunc(c.lease-time.Since(sent), lose)
		p.mu.Unlock()
		c.mu.Lock()
		c.held[p] = true
		c.mu.Unlock()
		handling.Go(func() { c.handlePart(within, p) })
	}
	return err
}

// reserve waits until there is room for n more parts.
func (c *consumer) reserve(ctx context.Context, n int) bool {
	select {
	case c.taking <- struct{}{}:
		defer func() { <-c.taking }()
	case <-ctx.Done():
		return false
	}
	for range n {
		select {
		case c.room <- struct{}{}:
		case <-ctx.Done():
			return false // the consumer ends, so nobody needs the room
		}
	}
	return true
}

// handlePart handles the events of a part, one after the other, until there are no more, or one fails.
func (c *consumer) handlePart(ctx context.Context, p *eventPart) {
	defer func() {
		p.lose()
		p.lease.Stop()
		c.mu.Lock()
		delete(c.held, p)
		c.mu.Unlock()
		<-c.room
	}()
	for {
		state := partDone
		if !c.handleEvents(ctx, p) {
			state = partLeft
		}
		if !p.enter(state) || !c.tell(p) || !p.has() || state == partLeft {
			return
		}
		ask := outboxop.ReadEvents{First: p.slot, Last: p.slot, From: p.slot, After: p.next - 1, Limit: mostHeld}
		more, _, err := c.outbox.readEvents(ctx, ask)
		if p.events = nil; err == nil && len(more) > 0 {
			p.events, p.missed = more[0].Events, more[0].Missed
		}
	}
}

// tell reports a part, and waits until the cluster knows it.
func (c *consumer) tell(p *eventPart) bool {
	told := make(chan struct{})
	if !c.reports.Add(report{p, told}) {
		return false
	}
	<-told
	return true
}

// handleEvents returns false if an event has failed, or if the consumer no longer has the part.
func (c *consumer) handleEvents(ctx context.Context, p *eventPart) bool {
	for _, e := range p.events {
		select {
		case c.workers <- struct{}{}:
		case <-ctx.Done():
			return false
		}
		event := newOutboxEvent(p.slot, e)
		event.Missed, event.Failures = p.missed, p.failures
		err := ctx.Err()
		if err == nil {
			err = c.handle(ctx, event)
		}
		<-c.workers
		if err != nil {
			if ctx.Err() == nil {
				c.trouble(err)
				p.failed(pauseOf(err))
			}
			return false
		}
		p.handled(e.Number)
		p.missed = 0
	}
	return ctx.Err() == nil
}

// renew keeps the parts that are being handled.
func (c *consumer) renew(ctx context.Context) {
	for tasks.Pause(ctx, c.lease/3) {
		c.mu.Lock()
		for p := range c.held {
			c.reports.Add(report{part: p})
		}
		c.mu.Unlock()
	}
}

// report tells the cluster what has become of parts. It tries that for a moment longer than consuming lasts.
func (c *consumer) report(ctx, consuming context.Context, reports []report) {
	ctx, cancel := context.WithTimeout(ctx, max(c.lease, leaveTime))
	defer cancel()
	defer context.AfterFunc(consuming, func() { time.AfterFunc(leaveTime, cancel) })()
	var parts []*eventPart
	for _, r := range reports {
		if !slices.Contains(parts, r.part) {
			parts = append(parts, r.part)
		}
	}
	if err := c.outbox.claim(ctx, c.group, parts, c.lease); err != nil {
		c.trouble(err)
		for _, p := range parts {
			p.abandon()
		}
	}
	for _, r := range reports {
		if r.told != nil {
			close(r.told)
		}
	}
}
