package httpapi

import (
	"cmp"
	"context"
	"errors"
	"time"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
)

// Consumers of outboxes that are no Go programs take events, and settle them: see client.Outbox. Events are emitted in transactions.

type takeEventsDocument struct {
	Group string  `json:"group"`
	Limit *int    `json:"limit"`
	Wait  *string `json:"wait"`
	Lease *string `json:"lease"`
}

type takenEventsDocument struct {
	Events  []outboxEventDocument `json:"events"`
	Receipt string                `json:"receipt,omitempty"`
}

type outboxEventDocument struct {
	ID string `json:"id"`
	document.KeyField
	document.ValueField
	Time     string `json:"time"`
	Missed   uint64 `json:"missed,omitempty"`
	Failures uint64 `json:"failures,omitempty"`
}

func (c *call) takeEvents(doc takeEventsDocument) (answer, *problem) {
	lease, badLease := duration("lease", doc.Lease, standardLease)
	wait, badWait := waitOf(doc.Wait)
	if p := cmp.Or(badLease, badWait); p != nil {
		return answer{}, p
	}
	ctx, cancel, p := c.patient(wait)
	if p != nil {
		return answer{}, p
	}
	defer cancel()
	taken, err := c.countedCluster().OutboxAt(string(c.key)).Take(ctx, doc.Group, valueOr(doc.Limit, defaultPage), wait, lease)
	if errors.Is(err, api.ErrUnknownOutcome) { // if this request has got events, they come again after the lease
		err = op.Unavailable("no answer came in time; ask again")
	}
	if err != nil {
		return answer{}, c.impatient(err)
	}
	ans := takenEventsDocument{Events: []outboxEventDocument{}, Receipt: taken.Receipt}
	for _, e := range taken.Events {
		if !c.holdShown(e.Key, string(e.Body)) {
			return answer{}, c.errNoMemory() // they come again after the lease
		}
		ans.Events = append(ans.Events, outboxEventDocument{
			ID: e.ID, KeyField: document.NewKey([]byte(e.Key)), ValueField: document.NewValue(e.Body),
			Time: e.Time.UTC().Format(time.RFC3339Nano), Missed: e.Missed, Failures: e.Failures,
		})
	}
	return c.readAnswer(ans)
}

type settleEventsDocument struct {
	Receipt string   `json:"receipt"`
	Failed  []string `json:"failed"`
}

func (c *call) settleEvents(doc settleEventsDocument) (answer, *problem) {
	return noContent(c.cluster().OutboxAt(string(c.key)).Settle(c.context(), doc.Receipt, doc.Failed...))
}

type outboxesDocument struct {
	Outboxes []document.KeyField `json:"outboxes"`
}

func (c *call) listOutboxes() (answer, *problem) {
	doc := outboxesDocument{Outboxes: []document.KeyField{}}
	for name, err := range c.cluster().Outboxes(c.context(), c.query.Get("prefix")) {
		if err != nil {
			return answer{}, trouble(err)
		}
		if !c.holdShown(name) {
			return answer{}, c.errNoMemory()
		}
		if doc.Outboxes = append(doc.Outboxes, document.NewKey([]byte(name))); len(doc.Outboxes) == op.MaxKeys {
			break
		}
	}
	return c.readAnswer(doc)
}

type outboxDocument struct {
	Events int64         `json:"events"`
	Oldest int64         `json:"oldest_ms"`
	Groups []lagDocument `json:"groups"`
}

type lagDocument struct {
	Group  string `json:"group"`
	Events int64  `json:"events"`
	Oldest int64  `json:"oldest_ms"`
}

func (c *call) showOutbox() (answer, *problem) {
	s, err := c.cluster().OutboxAt(string(c.key)).Status(c.context())
	if err != nil {
		return answer{}, trouble(err)
	}
	doc := outboxDocument{Events: s.Events, Oldest: s.Oldest.Milliseconds(), Groups: []lagDocument{}}
	for _, g := range s.Groups {
		doc.Groups = append(doc.Groups, lagDocument{g.Group, g.Events, g.Oldest.Milliseconds()})
	}
	return c.readAnswer(doc)
}

func (c *call) dropOutbox() (answer, *problem) {
	outbox := c.cluster().OutboxAt(string(c.key))
	drop := outbox.Drop
	if c.query.Has("group") {
		drop = func(ctx context.Context) (bool, error) { return outbox.Forget(ctx, c.query.Get("group")) }
	}
	existed, err := drop(c.context())
	if err == nil && !existed {
		return answer{}, notFound(string(c.key))
	}
	return noContent(err)
}
