package undo

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// samplesPerAction bounds [Plan.Samples].
const samplesPerAction = 5

// planner decides what happens to each key.
type planner struct {
	plan     *Plan
	scope    Scope
	placed   placement.Map
	at       int64 // the time of the past
	budget   *budget
	progress func(keys int)

	live    *survey
	visited [op.Slots]bool
	now     int64 // the cluster's time after the survey
}

func (p *planner) run(ctx context.Context, past Past) error {
	p.live = &survey{client: p.plan.client, spool: p.plan.schedule.spool, progress: p.progress}
	if err := p.live.run(ctx, p.scope, p.placed); err != nil {
		return err
	}
	if err := p.readClock(ctx); err != nil {
		return err
	}
	err := past(func(slot uint16, records []op.Adopted) error { return p.visit(ctx, slot, records) })
	if err != nil {
		return err
	}
	for slot := range uint16(op.Slots) { // only slots without past keys still have summaries
		if err := p.compareSlot(slot, new(pastSlot)); err != nil {
			return err
		}
	}
	if err := p.plan.schedule.finish(); err != nil {
		return err
	}
	return p.budget.check(ctx, p.plan.client)
}

// readClock takes the slowest clock of the nodes, so that none that is ahead costs a key. The groups check each deadline again.
func (p *planner) readClock(ctx context.Context) error {
	nodes, err := p.plan.client.Status(ctx)
	if err != nil {
		return fmt.Errorf("reading the status of the cluster: %w", err)
	}
	for _, node := range nodes {
		now := cmp.Or(node.Clock.Cluster, node.Time) // release 1.2 has no cluster time
		if now != 0 && (p.now == 0 || now < p.now) {
			p.now = now
		}
	}
	return nil
}

// visit passes over a slot without keys in the scope. Each group has records of its own in slot 0, whichever group has the keys.
func (p *planner) visit(ctx context.Context, slot uint16, records []op.Adopted) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	past, err := newPastSlot(p.placed.Hash, p.scope, p.at, records)
	if err != nil {
		return err
	}
	p.plan.Native += past.native
	if len(past.keys) == 0 {
		return nil
	}
	if p.visited[slot] {
		return fmt.Errorf("the past state is damaged: two groups have keys of slot %d", slot)
	}
	p.visited[slot] = true
	p.progress(len(past.keys))
	return p.compareSlot(slot, past)
}

func (p *planner) compareSlot(slot uint16, past *pastSlot) error {
	live, err := p.live.take(slot)
	if err != nil {
		return err
	}
	p.plan.schedule.setGroup(p.placed.Slots[slot])
	for _, key := range past.keys {
		if isMigrationProgress(key) {
			continue
		}
		summary, exists := live[string(key)]
		delete(live, string(key))
		if err := p.compareKey(past, key, summary, exists); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(live)) {
		p.planDeletion([]byte(key), live[key])
	}
	return p.plan.schedule.spool.flush()
}

// isMigrationProgress reports whether an import has kept its progress at key. No import could continue from there after an undo.
func isMigrationProgress(key []byte) bool {
	db, name := database.Split(key)
	return db == database.MigrationDB && bytes.HasPrefix(name, []byte(database.MigrationName))
}

// compareKey handles a key of the past. live is zero unless the key exists.
func (p *planner) compareKey(past *pastSlot, key []byte, live op.Summary, exists bool) error {
	rec, _ := past.Lookup(key)
	wanted := op.Summarize(past, key, rec, live.LastID)
	expired := isOver(rec.Deadline, p.now)
	switch {
	case wanted.Lock || live.Lock:
		p.plan.Locks++
	case exists && wanted.Digest == live.Digest:
		p.plan.Unchanged++
	case exists && expired:
		p.planDeletion(key, live)
	case expired:
		p.plan.Expired++
	case exists && p.scope.MissingOnly:
		p.plan.Kept++
	case exists:
		p.count(&p.plan.Reverted, Revert, key, wanted.Type)
		return p.planWrite(past, key, rec, wanted.Bytes-live.Bytes)
	default:
		p.count(&p.plan.Restored, Restore, key, wanted.Type)
		return p.planWrite(past, key, rec, wanted.Bytes)
	}
	return nil
}

func (p *planner) planWrite(past *pastSlot, key []byte, rec op.Record, growth int64) error {
	o := op.Replace{Key: key, Image: op.ImageOf(past, key, rec), IfAbsent: p.scope.MissingOnly}
	limits := op.Limits{MaxValue: int(p.placed.Settings.MaxValueBytes)}
	if err := checkSize(past, o, limits); err != nil {
		return err
	}
	when := p.plan.schedule.addWrite(o, op.TypeOf(rec), growth)
	p.budget.add(key, when, growth)
	return nil
}

func (p *planner) planDeletion(key []byte, live op.Summary) {
	switch {
	case live.Lock:
		p.plan.Locks++
	case p.scope.MissingOnly:
		p.plan.Kept++
	default:
		p.count(&p.plan.Deleted, Delete, key, live.Type)
		p.plan.schedule.add(freeing, op.Replace{Key: key})
		p.budget.add(key, freeing, -live.Bytes)
	}
}

func (p *planner) count(counter *int64, action string, key []byte, kind string) {
	*counter++
	if *counter <= samplesPerAction {
		db, name := database.Split(key)
		p.plan.Samples = append(p.plan.Samples, Change{Action: action, Database: db, Key: append([]byte{}, name...), Type: kind})
	}
}

// describe names a key in a message.
func describe(key []byte) string {
	db, name := database.Split(key)
	return fmt.Sprintf("key %.200q in database %d", name, db)
}
