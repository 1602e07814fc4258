package client

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
)

// OutboxStatus is how many events an outbox has, and the backlog of each consumer group.
type OutboxStatus struct {
	Events int64
	Oldest time.Duration // the age of the oldest event
	Groups []OutboxLag   // by name
}

// OutboxLag is the backlog of a consumer group.
type OutboxLag struct {
	Group  string
	Events int64
	Oldest time.Duration // the age of the oldest of them
}

// Status returns what there is in the outbox, and what each group has not handled of it.
func (o Outbox) Status(ctx context.Context) (s OutboxStatus, err error) {
	groups := map[string]bool{}
	var all []op.Result
	for first, last := range o.client.runs() {
		res, err := o.client.doInGroup(ctx, outboxop.ShowOutbox{Outbox: []byte(o.name), First: first, Last: last}, Fresh)
		if errors.Is(err, errDivided) {
			return o.Status(ctx)
		}
		if err != nil {
			return s, err
		}
		all = append(all, res)
		s.Events, s.Oldest = s.Events+res.Number, max(s.Oldest, duration(res.TTL))
		for _, it := range res.Items {
			groups[string(it.Key)] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		lag := OutboxLag{Group: name}
		for _, res := range all {
			i := slices.IndexFunc(res.Items, func(it op.Item) bool { return string(it.Key) == name })
			if i < 0 { // the group has not begun there
				res.Items, i = []op.Item{{Version: uint64(res.Number), TTL: res.TTL}}, 0
			}
			lag.Events, lag.Oldest = lag.Events+int64(res.Items[i].Version), max(lag.Oldest, duration(res.Items[i].TTL))
		}
		s.Groups = append(s.Groups, lag)
	}
	return s, nil
}

// Outboxes ranges over the names of the outboxes that start with prefix, in no particular order. An error is the last element.
func (c *Client) Outboxes(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		seen := map[string]bool{}
		for it, err := range c.named(ctx, op.Scan{Prefix: []byte(prefix), Outboxes: true}) {
			if name := string(it.Key); !seen[name] || err != nil {
				if seen[name] = true; !yield(name, err) {
					return
				}
			}
		}
	}
}

// runs ranges over all slots: the first and the last of each run that belongs to one group of replicas.
func (c *Client) runs() iter.Seq2[uint16, uint16] {
	return func(yield func(first, last uint16) bool) {
		for first := 0; first < op.Slots; {
			last := c.caller.Map().Slots.Run(uint16(first))
			if !yield(uint16(first), last) {
				return
			}
			first = int(last) + 1
		}
	}
}

// Events ranges over the events in the outbox, including handled ones. The events of one key are in order. An error is
// the last element.
func (o Outbox) Events(ctx context.Context) iter.Seq2[OutboxEvent, error] {
	return func(yield func(OutboxEvent, error) bool) {
		from, after := uint16(0), uint64(0)
		for {
			ask := outboxop.ReadEvents{Outbox: []byte(o.name), First: from, From: from, Last: o.client.caller.Map().Slots.Run(from), After: after, Limit: op.MaxKeys}
			res, err := o.client.doInGroup(ctx, ask, Fresh)
			if errors.Is(err, errDivided) {
				continue
			}
			var parts []outboxop.EventPart
			if err == nil {
				parts, err = outboxop.DecodeEventParts(res.Detail)
			}
			if err != nil {
				yield(OutboxEvent{}, err)
				return
			}
			for _, p := range parts {
				for _, e := range p.Events {
					if !yield(newOutboxEvent(p.OnSlot, e), nil) {
						return
					}
					from, after = p.OnSlot, e.Number
				}
			}
			if !res.Found {
				if ask.Last == op.Slots-1 {
					return
				}
				from, after = ask.Last+1, 0
			}
		}
	}
}
