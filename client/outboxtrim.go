package client

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
)

// TrimOptions say which handled events [Outbox.Trim] leaves.
type TrimOptions struct {
	OlderThan     time.Duration // younger events stay
	SpareExpiring bool          // events that were emitted with [WithTTL] stay
}

// Trim removes the events that all groups of consumers have handled, and returns how many. An outbox without a group
// keeps all. The cluster does this by itself after [DefaultKeep], and earlier if it needs the memory.
func (o Outbox) Trim(ctx context.Context, opts TrimOptions) (removed int64, err error) {
	status, err := o.Status(ctx)
	if err != nil || len(status.Groups) == 0 || status.Events == 0 || status.Oldest < opts.OlderThan {
		return 0, err
	}
	trim := outboxop.TrimOutbox{Age: opts.OlderThan.Milliseconds(), SpareExpiring: opts.SpareExpiring}
	for _, lag := range status.Groups {
		if lag.Events == status.Events {
			return 0, nil // this group has handled none
		}
		trim.Groups = append(trim.Groups, []byte(lag.Group))
	}
	sum, err := o.changeParts(ctx, func(parts outboxop.OutboxParts) op.Routed {
		trim.OutboxParts = parts
		return trim
	})
	return sum.Number, err
}

// Forget removes a group of consumers, so that events no longer wait for it. If one of its consumers comes back, it
// begins again with the oldest event.
func (o Outbox) Forget(ctx context.Context, group string) (existed bool, err error) {
	if group == "" {
		return false, op.Invalid("group", "is empty")
	}
	return o.drop(ctx, group)
}

// Drop removes the outbox with its groups of consumers and all its events, handled or not. Events that are emitted
// meanwhile may stay. After an error, a part of the outbox may be gone.
func (o Outbox) Drop(ctx context.Context) (existed bool, err error) { return o.drop(ctx, "") }

func (o Outbox) drop(ctx context.Context, group string) (existed bool, err error) {
	sum, err := o.changeParts(ctx, func(parts outboxop.OutboxParts) op.Routed {
		return outboxop.DropOutbox{OutboxParts: parts, Group: []byte(group)}
	})
	return sum.Found, err
}

// changeParts applies an operation to all slots, and adds up Number and Found.
func (o Outbox) changeParts(ctx context.Context, change func(outboxop.OutboxParts) op.Routed) (sum op.Result, err error) {
	stalled := 0
	for first := uint16(0); first < op.Slots; {
		last := min(o.client.caller.Map().Slots.Run(first), first+op.MaxKeys-1)
		res, err := o.client.doInGroup(ctx, change(outboxop.OutboxParts{Outbox: []byte(o.name), First: first, Last: last}), Local)
		if err != nil && !errors.Is(err, errDivided) {
			return sum, err
		}
		sum.Number += res.Number
		sum.Found = sum.Found || res.Found
		switch {
		case err == nil && !res.Unmet:
			first = last + 1
			stalled = 0
		case res.Number == 0: // a transaction has locked a part, or the map has changed
			if err := o.client.caller.Pause(ctx, stalled); err != nil {
				return sum, err
			}
			stalled++
		}
	}
	return sum, nil
}
