package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op/outboxop"
)

// unfit marks the error of an event that the target will never take as it is, while it takes others.
type unfit struct{ error }

func (u unfit) Unwrap() error { return u.error }

// Aside moves events out of the way, so that the later ones of their slot are delivered. It copies each unchanged to another outbox, from
// which it can be relayed later. The reasons have an outbox of their own, because an event may be as large as a value can be.
type Aside struct {
	Client   *client.Client
	Outbox   string // for the events
	Attempts uint64 // after so many failures any event goes aside; 0: only those that are unfit
	Report   func(error)
}

// ReasonsSuffix turns the name of the outbox with the events into that of the outbox with the reasons.
const ReasonsSuffix = ".reasons"

// maxReason is how many characters of an error are stored.
const maxReason = 300

// Handler returns a handler that sends events to a target, or sets them aside.
func (a Aside) Handler(t Target) func(context.Context, client.OutboxEvent) error {
	return func(ctx context.Context, e client.OutboxEvent) error {
		if e.Missed > 0 && e.Failures == 0 {
			a.Report(fmt.Errorf("%d events before event %s were gone when this group came to them", e.Missed, e.ID))
		}
		why := t.Send(ctx, e)
		if why == nil || ctx.Err() != nil || !a.givesUp(e, why) {
			return why
		}
		if err := a.store(ctx, e, why); err != nil {
			return fmt.Errorf("%w; setting it aside in the outbox %q: %w", why, a.Outbox, err)
		}
		a.Report(fmt.Errorf("%w; it was set aside in the outbox %q", why, a.Outbox))
		return nil
	}
}

func (a Aside) givesUp(e client.OutboxEvent, why error) bool {
	_, never := errors.AsType[unfit](why)
	_, later := errors.AsType[*client.RetryError](why)
	return never || !later && a.Attempts > 0 && e.Failures+1 >= a.Attempts
}

// store writes the reason first. If the copy then fails, the next attempt repeats only the small one of the two.
func (a Aside) store(ctx context.Context, e client.OutboxEvent, why error) error {
	reason, err := json.Marshal(map[string]string{"id": e.ID, "reason": fmt.Sprintf("%.*s", maxReason, why)})
	if err != nil {
		return err
	}
	keep := client.WithTTL(outboxop.MaxKeep * time.Millisecond) // no group consumes the reasons
	if _, err = a.Client.OutboxAt(a.Outbox+ReasonsSuffix).Emit(ctx, e.Key, reason, keep); err == nil {
		_, err = a.Client.OutboxAt(a.Outbox).Emit(ctx, e.Key, e.Body)
	}
	return err
}
