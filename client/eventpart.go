package client

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
)

// eventPart is what a consumer has taken of an outbox: the events of a slot. No other consumer of the group gets them before the lease
// ends.
type eventPart struct {
	slot   uint16
	events []outboxop.OutboxEvent // in front of what is to be handled
	missed uint64                 // before the first of them

	mu       sync.Mutex
	token    uint64
	next     uint64 // the number of the first event that is not handled
	failures uint64 // of that one
	state    partState
	claimed  partState          // the state in the last claim. The handler may have changed state since
	pause    time.Duration      // of a part that is left
	lose     context.CancelFunc // ends the context of the handlers. It is set when the part is taken
	lease    *time.Timer        // calls lose
	lost     bool               // another consumer has got the part
}

type partState uint8

const (
	partHeld partState = iota
	partDone           // all events that the consumer knows are handled
	partLeft           // the consumer gives the part back
	partGone           // it no longer has the part
)

func newEventParts(read []outboxop.EventPart) []*eventPart {
	parts := make([]*eventPart, len(read))
	for i, p := range read {
		parts[i] = &eventPart{slot: p.OnSlot, events: p.Events, missed: p.Missed, next: p.Next, failures: p.Failures}
	}
	return parts
}

// claim is what the cluster is to know of the part. ok is false if the consumer does not have it.
func (p *eventPart) claim(lease time.Duration) (r outboxop.EventReader, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.claimed = p.state
	r = outboxop.EventReader{OnSlot: p.slot, Token: p.token, Next: p.next, Lease: leaseOf(lease), Failures: p.failures, Done: p.state == partDone}
	if p.state == partLeft {
		r.Lease = leaseOf(p.pause)
	}
	return r, p.state != partGone
}

// answer takes what the cluster says to a claim that was sent at a time.
func (p *eventPart) answer(it op.Item, sent time.Time, lease time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lost = it.Version == 0
	if !it.Found || p.claimed == partLeft {
		p.state = partGone
		if p.lose != nil {
			p.lose()
		}
		return
	}
	if p.token = it.Version; p.state == p.claimed {
		p.state = partHeld
	}
	if p.lease != nil {
		p.lease.Reset(lease - time.Since(sent))
	}
}

// handled notes that an event was handled, and failed that the next one was tried in vain.
func (p *eventPart) handled(number uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next, p.failures = number+1, 0
}

func (p *eventPart) failed(leastPause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pause = max(min(firstRetry<<min(p.failures, 20), lastRetry), min(leastPause, op.MaxLease*time.Millisecond))
	p.failures++
}

// An event that has failed is tried again after a pause, which doubles each time.
const (
	firstRetry = 100 * time.Millisecond
	lastRetry  = time.Minute
)

// enter changes the state, unless the part is gone. It reports whether the consumer has it.
func (p *eventPart) enter(state partState) (has bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != partGone {
		p.state = state
	}
	return p.state != partGone
}

// abandon gives up a part that is finished, since the cluster does not answer. Its events come again after the lease.
func (p *eventPart) abandon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != partHeld {
		p.state = partGone
	}
}

func (p *eventPart) has() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state != partGone
}

// errDivided means that the slots of an operation no longer belong to one group of replicas. Ask again by the new map.
var errDivided = errors.New("the group was divided")

// doInGroup does an operation on slots that belonged to one group of replicas when the caller looked.
func (c *Client) doInGroup(ctx context.Context, o op.Routed, level Level) (op.Result, error) {
	res, err := c.do(ctx, o, level)
	if errors.Is(err, ErrRefused) && !c.caller.InOneGroup(o) {
		err = errDivided
	}
	return res, err
}

// readEvents reads events of the outbox in slots that belong to one group of replicas. If others have taken all there are, again is when to
// look once more.
func (o Outbox) readEvents(ctx context.Context, ask outboxop.ReadEvents) (parts []outboxop.EventPart, again time.Duration, err error) {
	ask.Outbox = []byte(o.name)
	res, err := o.client.doInGroup(ctx, ask, Session)
	if err != nil {
		return nil, 0, err
	}
	parts, err = outboxop.DecodeEventParts(res.Detail)
	return parts, duration(res.TTL), err
}

// claim tells the cluster how far a consumer has come with parts, and that it keeps them for the lease.
func (o Outbox) claim(ctx context.Context, group string, parts []*eventPart, lease time.Duration) error {
	byGroup := map[uint64][]*eventPart{} // of replicas
	for _, p := range parts {
		at := o.client.caller.Map().GroupOf(p.slot)
		byGroup[at] = append(byGroup[at], p)
	}
	errs := make(chan error, len(byGroup))
	for _, parts := range byGroup {
		go func() { errs <- o.claimTogether(ctx, group, parts, lease) }()
	}
	var first error
	for range byGroup {
		first = cmp.Or(first, <-errs)
	}
	return first
}

// claimTogether is claim for parts of one group of replicas.
func (o Outbox) claimTogether(ctx context.Context, group string, parts []*eventPart, lease time.Duration) error {
	ask := outboxop.TakeEvents{Outbox: []byte(o.name), Group: []byte(group)}
	var asked []*eventPart
	for _, p := range parts {
		if r, ok := p.claim(lease); ok {
			ask.Parts, asked = append(ask.Parts, r), append(asked, p)
		}
	}
	for len(asked) > 0 {
		n := min(len(asked), op.MaxKeys)
		some := ask
		some.Parts = ask.Parts[:n]
		sent := time.Now()
		res, err := o.client.doInGroup(ctx, some, Local)
		if errors.Is(err, errDivided) {
			return o.claim(ctx, group, asked, lease)
		}
		if err != nil {
			return err
		}
		for i, it := range res.Items {
			asked[i].answer(it, sent, lease)
		}
		ask.Parts, asked = ask.Parts[n:], asked[n:]
	}
	return nil
}
