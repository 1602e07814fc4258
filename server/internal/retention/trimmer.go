// Package retention removes the events of outboxes that all consumer groups have handled. It runs on the nodes, because no group of
// replicas knows all consumer groups. See docs/decisions/0069-queues.md.
//
// Invariants:
//
//   - A [Trimmer] removes no event that a consumer group of its outbox has not handled.
//   - It removes an event that is younger than client.DefaultKeep only if a group is crowded, and the policy is noeviction.
//   - A node looks for outboxes only in the groups that it leads.
package retention

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/internal/backlog"
)

const (
	// period is how often a node looks at its memory.
	period = 250 * time.Millisecond
	// Old events are looked for after firstRound, and then once per round.
	firstRound = time.Minute
	round      = time.Hour
	// After a futile attempt to make room, the pause is restFactor times as long as the attempt, but at most longestRest.
	restFactor  = 20
	longestRest = 30 * time.Second
	// ageDivisor is how much younger the events may be that each further step of making room removes.
	ageDivisor = 4
	// trimTimeout bounds one call of Trim. The next one goes on where it has stopped.
	trimTimeout = time.Minute
)

// Trimmer trims the outboxes that have events in the groups which its node leads.
type Trimmer struct {
	Node   backlog.Config
	Client *client.Client
	Use    func() sizing.RecordUse // of all replicas of the node
	Led    func() []uint64         // the groups that the node leads
	Log    *slog.Logger
}

// Run trims until ctx ends.
func (t Trimmer) Run(ctx context.Context) {
	nextRound := t.Node.Clock() + firstRound.Milliseconds()
	for pause := period; tasks.Pause(ctx, pause); {
		pause = period
		m := t.Node.Map()
		if !compat.At(m.FeatureLevel).LastingEvents {
			continue
		}
		if now := t.Node.Clock(); now >= nextRound {
			nextRound = now + round.Milliseconds()
			t.trimOld(ctx)
		}
		if m.Settings.Policy() == rule.NoEviction { // other policies evict events
			begun := time.Now()
			removed := t.makeRoom(ctx)
			if removed == 0 {
				pause += min(restFactor*time.Since(begun), longestRest)
			}
		}
	}
}

func hasEvents(g sizing.GroupUse) bool { return g.Events > 0 }

// isCrowded reports whether a group is three quarters full, and events have more than one quarter.
func isCrowded(g sizing.GroupUse) bool { return g.Committed > g.Limit/4*3 && g.Events > g.Limit/4 }

// ledGroups returns the groups that the node leads, and whose memory meets a condition.
func (t Trimmer) ledGroups(meets func(sizing.GroupUse) bool) []uint64 {
	groups := t.Use().Groups
	if !slices.ContainsFunc(groups, meets) {
		return nil
	}
	return slices.DeleteFunc(t.Led(), func(id uint64) bool {
		return !slices.ContainsFunc(groups, func(g sizing.GroupUse) bool { return g.Group == id && meets(g) })
	})
}

func (t Trimmer) trimOld(ctx context.Context) {
	for name, oldest := range backlog.OldestEvents(ctx, t.Node, t.ledGroups(hasEvents)) {
		if oldest >= client.DefaultKeep {
			t.trim(ctx, name, client.TrimOptions{OlderThan: client.DefaultKeep, SpareExpiring: true})
			t.warnOfBacklog(ctx, name)
		}
	}
}

// makeRoom removes ever younger events of all outboxes, until no group is crowded.
func (t Trimmer) makeRoom(ctx context.Context) (removed int64) {
	outboxes := backlog.OldestEvents(ctx, t.Node, t.ledGroups(isCrowded))
	var age time.Duration
	for _, oldest := range outboxes {
		age = max(age, oldest)
	}
	for age > 0 && len(t.ledGroups(isCrowded)) > 0 {
		age = (age / ageDivisor).Truncate(time.Second)
		for name, oldest := range outboxes {
			if oldest >= age {
				removed += t.trim(ctx, name, client.TrimOptions{OlderThan: age})
			}
		}
	}
	return removed
}

func (t Trimmer) trim(ctx context.Context, outbox string, opts client.TrimOptions) (removed int64) {
	limited, cancel := context.WithTimeout(ctx, trimTimeout)
	defer cancel()
	removed, err := t.Client.OutboxAt(outbox).Trim(limited, opts)
	if err != nil && ctx.Err() == nil {
		t.Log.Warn("handled events could not be removed; the node tries again", "outbox", outbox, "err", err)
	}
	return removed
}

// warnOfBacklog names who keeps old events in memory.
func (t Trimmer) warnOfBacklog(ctx context.Context, outbox string) {
	ctx, cancel := context.WithTimeout(ctx, trimTimeout)
	defer cancel()
	status, err := t.Client.OutboxAt(outbox).Status(ctx)
	if err != nil {
		return // trim has logged it
	}
	if len(status.Groups) == 0 && status.Oldest >= client.DefaultKeep {
		t.Log.Warn("an outbox has had no consumer for 7 days: start one, or run ringraft outbox drop", "outbox", outbox, "events", status.Events)
	}
	for _, lag := range status.Groups {
		if lag.Oldest >= client.DefaultKeep {
			t.Log.Warn("a consumer group is over 7 days behind: start its consumer, or run ringraft outbox forget",
				"outbox", outbox, "consumer", lag.Group, "events", lag.Events)
		}
	}
}
