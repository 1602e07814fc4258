package backlog

import (
	"bytes"
	"context"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

const (
	// Writes of the group wait during a step of a survey. It reads at most stepRecords, and looks at about stepKeys.
	stepRecords = 32
	stepKeys    = 2048
	// maxSagas is how many sagas of one name and job state are read to find those that are late.
	maxSagas = 10_000
)

// survey measures one group.
type survey struct {
	Config
	group  uint64
	hash   op.Hash
	failed bool // the replica could not be read, or the survey was cancelled
}

func surveyGroup(ctx context.Context, cfg Config, group uint64) (r Report, ok bool) {
	s, placed, parts := survey{Config: cfg, group: group}, cfg.Map(), outboxes{}
	s.hash = placed.Hash
	r = newReport()
	for slot := range uint16(op.Slots) {
		if placed.GroupOf(slot) == group {
			s.addQueues(ctx, slot, r)
			s.each(ctx, slot, op.OutboxKind, func(v op.View, k op.Keyed) { parts.add(outboxop.OutboxBacklog(v, k)) })
			if len(parts) > maxOutboxes {
				parts.moveTo(r)
			}
		}
	}
	parts.moveTo(r)
	return r, !s.failed
}

// OldestEvents returns the age of the oldest event of each outbox in some groups. It leaves out what it cannot read.
func OldestEvents(ctx context.Context, cfg Config, groups []uint64) map[string]time.Duration {
	ages := map[string]time.Duration{}
	placed := cfg.Map()
	for _, group := range groups {
		s := survey{Config: cfg, group: group}
		for slot := range uint16(op.Slots) {
			if placed.GroupOf(slot) != group {
				continue
			}
			s.each(ctx, slot, op.OutboxKind, func(v op.View, k op.Keyed) {
				name, whole, _ := outboxop.OutboxBacklog(v, k)
				if whole.Events > 0 {
					ages[name] = max(ages[name], countsOf(whole).Oldest)
				}
			})
		}
	}
	return ages
}

// step reads a slot. It names a key that does not exist, so that no transaction delays it.
func (s *survey) step(ctx context.Context, slot uint16, read func(op.GroupView)) (ok bool) {
	s.failed = s.failed || ctx.Err() != nil || !s.Replicas.View(ctx, s.group, op.AttachedKey(slot, op.QueueKind, nil), 0, s.Clock(), read)
	return !s.failed
}

// each visits the records of one kind in a slot.
func (s *survey) each(ctx context.Context, slot uint16, kind op.RecordKind, visit func(op.View, op.Keyed)) {
	var after []byte
	readPage := func(v op.GroupView) {
		page, next, _ := v.Page(slot, true, after, op.AttachedKey(slot, kind, nil), stepRecords, stepKeys)
		for _, k := range page {
			visit(v, k)
		}
		after = bytes.Clone(next)
	}
	for s.step(ctx, slot, readPage) && len(after) > 0 {
	}
}

// addQueues adds the queues and the sagas of a slot.
func (s *survey) addQueues(ctx context.Context, slot uint16, r Report) {
	sagas := map[string]Counts{} // by queue
	s.each(ctx, slot, op.QueueKind, func(v op.View, k op.Keyed) {
		name, q := op.QueueBacklog(v, k)
		c := Counts{Waiting: int64(q.Ready), Delayed: int64(q.Delayed), Claimed: int64(q.Claimed), Behind: int64(q.Behind), Failed: int64(q.Dead)}
		if q.Oldest > 0 && !q.Paused {
			c.Oldest = s.since(time.UnixMilli(q.Oldest))
		}
		if kind, is := saga.NameOf(name); is && kind != "" {
			sagas[name] = Counts{Waiting: c.Waiting + c.Delayed + c.Claimed + c.Failed, Failed: c.Failed}
		} else {
			r.Queues.add(Name{Of: name}, c)
		}
	})
	for name, c := range sagas {
		kind, _ := saga.NameOf(name)
		for _, state := range []queue.State{queue.StateReady, queue.StateDelayed, queue.StateClaimed} {
			s.eachJob(ctx, name, state, func(j collection.Job) {
				c.Oldest = max(c.Oldest, s.since(time.UnixMicro(j.Pushed())))
				if running, err := saga.Read(kind, queue.Stored{Attempt: queue.Attempt{Body: j.Body}, State: state}); err == nil && running.Stuck() {
					c.Failed++
				}
			})
		}
		r.Sagas.add(Name{Of: kind}, c)
	}
}

// eachJob visits the first maxSagas jobs in a state. Writes do not wait for visit.
func (s *survey) eachJob(ctx context.Context, name string, state queue.State, visit func(collection.Job)) {
	var cursor []byte
	for seen := 0; seen < maxSagas; {
		var res op.Result
		list := op.Elements{Key: s.hash.QueueKey([]byte(name)), Name: []byte("queue|jobs"), Args: [][]byte{{byte(state)}, cursor, []byte(strconv.Itoa(stepRecords))}}
		s.step(ctx, s.hash.SlotAt(list, 0), func(v op.GroupView) {
			res = list.Read(v)
			res.Value, res.Detail = bytes.Clone(res.Value), bytes.Clone(res.Detail)
		})
		page, err := res.Elements()
		if err != nil || len(page.List) == 0 {
			return
		}
		for _, encoded := range page.List {
			if j, err := collection.ReadJob(encoded); err == nil {
				visit(j)
			}
		}
		cursor, seen = res.Value, seen+len(page.List)
	}
}

func (s *survey) since(t time.Time) time.Duration { return max(0, time.UnixMilli(s.Clock()).Sub(t)) }
