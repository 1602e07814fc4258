package client

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/sealed"
)

// EventBatch is events of an outbox that a consumer has taken.
type EventBatch struct {
	Events  []OutboxEvent
	Receipt string // for [Outbox.Settle]
}

// receiptPart is what a receipt has of a slot: its events from First to Last.
type receiptPart struct {
	Slot     uint16 `codec:"s"`
	Token    uint64 `codec:"t"`
	First    uint64 `codec:"f"`
	Last     uint64 `codec:"l"`
	Failures uint64 `codec:"n"`
}

type receipt struct {
	Group string        `codec:"g"`
	Parts []receiptPart `codec:"p"`
}

const (
	receiptPrefix = "ringraft-events."
	maxReceipt    = 1 << 16
)

// Take takes up to limit events that the group has not handled. It waits up to wait for the first event, and may
// return none. The events of one key are in order. No other consumer gets them before [Outbox.Settle], or before the
// lease ends.
//
// It is for consumers in other languages, behind a front. Go programs use [Outbox.Consume].
func (o Outbox) Take(ctx context.Context, group string, limit int, wait, lease time.Duration) (EventBatch, error) {
	if err := checkConsumer(o, group, lease); err != nil {
		return EventBatch{}, err
	}
	if limit < 1 || limit > op.MaxKeys {
		return EventBatch{}, op.Invalid("limit", "is %d; it must lie between 1 and %d", limit, op.MaxKeys)
	}
	ends := time.Now().Add(wait)
	for {
		left := max(time.Until(ends), 0)
		parts, err := o.nextEvents(ctx, outboxop.ReadEvents{Group: []byte(group), Limit: limit, Wait: min(left.Milliseconds(), op.MaxWait)})
		if errors.Is(err, errDivided) || errors.Is(err, errOvertaken) {
			continue
		}
		if err != nil {
			return EventBatch{}, err
		}
		b, err := o.takeBatch(ctx, group, parts, lease)
		if err != nil || len(b.Events) > 0 || left == 0 && len(parts) == 0 {
			return b, err
		}
	}
}

// errOvertaken means that another consumer has taken the events that a group of replicas had.
var errOvertaken = errors.New("another consumer was faster")

// nextEvents returns a page of the first group of replicas that has events. It asks all of them for a head only, since it would drop their
// other answers. So it waits without memory, and reads one page at a time.
func (o Outbox) nextEvents(ctx context.Context, ask outboxop.ReadEvents) ([]outboxop.EventPart, error) {
	probe := ask
	probe.Limit = 1
	if compat.At(o.client.caller.Map().FeatureLevel).Heads {
		probe.Limit = 0
	}
	first := o.firstEvents(ctx, probe)
	if len(first.parts) == 0 {
		return nil, first.err
	}
	page := first.ask
	page.Limit = ask.Limit
	page.Wait = 0
	parts, _, err := o.readEvents(ctx, page)
	if err == nil && len(parts) == 0 {
		return nil, errOvertaken
	}
	return parts, err
}

// eventsOfRun is the answer of one run of slots.
type eventsOfRun struct {
	ask   outboxop.ReadEvents
	parts []outboxop.EventPart
	err   error
}

// firstEvents asks all groups of replicas at once, and returns what the first one has.
func (o Outbox) firstEvents(ctx context.Context, ask outboxop.ReadEvents) (found eventsOfRun) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan eventsOfRun)
	asked := 0
	for first, last := range o.client.runs() {
		asked++
		go func() {
			ask := ask
			ask.First, ask.Last, ask.From = first, last, first
			parts, _, err := o.readEvents(ctx, ask)
			answers <- eventsOfRun{ask, parts, err}
		}()
	}
	for range asked {
		a := <-answers
		switch {
		case len(found.parts) > 0: // the others were called off
		case len(a.parts) > 0:
			found = eventsOfRun{ask: a.ask, parts: a.parts}
			cancel()
		case found.err == nil:
			found.err = a.err
		}
	}
	return found
}

func (o Outbox) takeBatch(ctx context.Context, group string, read []outboxop.EventPart, lease time.Duration) (b EventBatch, err error) {
	if len(read) == 0 {
		return b, nil
	}
	parts := newEventParts(read)
	if err := o.claim(ctx, group, parts, lease); err != nil {
		return b, err
	}
	r := receipt{Group: group}
	for _, p := range parts {
		if !p.has() {
			continue
		}
		r.Parts = append(r.Parts, receiptPart{p.slot, p.token, p.events[0].Number, p.events[len(p.events)-1].Number, p.failures})
		for i, e := range p.events {
			event := newOutboxEvent(p.slot, e)
			if i == 0 {
				event.Missed, event.Failures = p.missed, p.failures
			}
			b.Events = append(b.Events, event)
		}
	}
	b.Receipt = sealed.Seal(receiptPrefix, r)
	return b, nil
}

// Settle says that the events of a batch were handled. It takes the batch's Receipt, and the ids of events that have
// failed. Failed events are delivered again after a pause. So are later events of the same slots. If the lease has
// ended, and another consumer has got some of the events, the error is ErrFenced.
func (o Outbox) Settle(ctx context.Context, received string, failed ...string) error {
	var r receipt
	if err := sealed.Unseal("receipt", receiptPrefix, received, maxReceipt, &r); err != nil {
		return err
	}
	parts := make([]*eventPart, len(r.Parts))
	for i, p := range r.Parts {
		if p.Slot >= op.Slots {
			return op.Invalid("receipt", "names slot %d; there are %d", p.Slot, op.Slots)
		}
		parts[i] = &eventPart{slot: p.Slot, token: p.Token, next: p.Last + 1, state: partLeft}
	}
	for _, id := range failed {
		slot, number, ok := parseEventID(id)
		i := slices.IndexFunc(r.Parts, func(p receiptPart) bool { return p.Slot == slot && p.First <= number && number <= p.Last })
		if !ok || i < 0 {
			return op.Invalid("failed", "has %.64q, which is no event of the receipt", id)
		}
		if p := parts[i]; number < p.next {
			p.next, p.failures = number, 0
			if number == r.Parts[i].First {
				p.failures = r.Parts[i].Failures
			}
		}
	}
	for i, p := range parts {
		if p.next <= r.Parts[i].Last {
			p.failed(0)
		}
	}
	if err := o.claim(ctx, r.Group, parts, 0); err != nil {
		return err
	}
	for _, p := range parts {
		if p.lost { // the lease has ended before
			return &op.Error{Kind: op.KindFenced, Field: "receipt", Message: "another consumer has got some of the events"}
		}
	}
	return nil
}

func parseEventID(id string) (slot uint16, number uint64, ok bool) {
	before, after, _ := strings.Cut(id, "-")
	s, bad := strconv.ParseUint(before, 10, 16)
	number, worse := strconv.ParseUint(after, 10, 64)
	return uint16(s), number, bad == nil && worse == nil
}
