package undo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/server/transfer"
	"github.com/ringraft/ringraft/server/transfer/headroom"
)

// planner decides what happens to each key.
type planner struct {
	plan     *Plan
	scope    Scope
	at       int64 // the time of the past
	progress func(keys int)
	guard    *headroom.Guard // may be nil
	released releasedKeys

	live    *survey
	visited [op.Slots]bool
	now     int64          // the cluster's time after the survey
	stored  map[string]int // the lengths of the compressed strings in the past's present slot, by key
}

func (p *planner) run(ctx context.Context, past Past) error {
	p.live = &survey{client: p.plan.client, scope: p.scope, spool: p.plan.schedule.spool, progress: p.progress}
	if err := p.live.run(ctx, p.plan.placed); err != nil {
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
		if err := p.compareSlot(slot, new(transfer.Slot)); err != nil {
			return err
		}
	}
	if err := p.finish(); err != nil {
		return err
	}
	return p.plan.budget.check(ctx, p.plan.client)
}

// copiesOfBatch is how often a batch is in memory while it is sent.
const copiesOfBatch = 3

func (p *planner) finish() error {
	if p.scope.Into != nil && !p.scope.MissingOnly && p.plan.Kept > 0 {
		return fmt.Errorf("%w: database %d has %d other keys in this scope; choose an empty database, or add --missing-only to mix them",
			client.ErrConditionNotMet, *p.scope.Into, p.plan.Kept)
	}
	if err := p.plan.schedule.finish(); err != nil {
		return err
	}
	if p.plan.listing != nil {
		if err := p.plan.listing.Flush(); err != nil {
			return err
		}
	}
	p.guard.Shrink() // the node grows with the keys that come back
	return p.guard.Reserve(copiesOfBatch * p.plan.schedule.largestBatches(transfer.PreparedInFlight))
}

// readClock takes the slowest clock of the nodes, so that none that is ahead costs a key. The groups check each deadline again.
func (p *planner) readClock(ctx context.Context) error {
	nodes, err := direct.Of(p.plan.client).Status(ctx)
	if err != nil {
		return fmt.Errorf("reading the status of the cluster: %w", err)
	}
	for _, node := range nodes {
		now := node.Clock.Cluster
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
	past, err := transfer.NewSlot(transfer.Instant{Hash: p.plan.placed.Hash, Time: p.at}, records, p.scope.covers)
	if err != nil {
		return err
	}
	p.countNative(records)
	if len(past.Keys) == 0 {
		return nil
	}
	if p.visited[slot] {
		return fmt.Errorf("the past state is damaged: two groups have keys of slot %d", slot)
	}
	p.visited[slot] = true
	p.progress(len(past.Keys))
	p.stored = storedLengths(records)
	return p.compareSlot(slot, past)
}

func storedLengths(records []op.Adopted) map[string]int {
	lengths := map[string]int{}
	for i := range records {
		if rec := &records[i]; rec.Stored != nil {
			lengths[string(rec.Key)] = len(rec.Stored)
		}
	}
	return lengths
}

func (p *planner) countNative(records []op.Adopted) {
	for i := range records {
		rec := &records[i]
		kind := op.KindOf(rec.Key)
		isNative := kind == op.LockKind || kind == op.LimitKind || kind == op.QueueKind
		if !isNative || isOver(rec.Deadline, p.at) {
			continue
		}
		if name := rec.Key[len(op.AttachedKey(0, kind, nil)):]; p.scope.covers(name) {
			p.plan.Native++
			p.plan.NativeNames.Add(name)
		}
	}
}

func isOver(deadline, now int64) bool { return deadline != 0 && deadline <= now }

func (p *planner) compareSlot(slot uint16, past *transfer.Slot) error {
	if err := p.guard.Reserve(p.live.memoryFor(slot)); err != nil {
		return fmt.Errorf("comparing the keys of slot %d: %w", slot, err)
	}
	live, err := p.live.take(slot)
	if err != nil {
		return err
	}
	p.plan.schedule.setGroup(p.plan.placed.Slots[slot])
	for _, key := range past.Keys {
		if database.IsMigrationKey(key) { // no import could continue from there
			continue
		}
		summary, exists := live[string(key)]
		delete(live, string(key))
		if err := p.compareKey(past, key, summary, exists); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(live)) {
		p.planDeletion(p.scope.target([]byte(key)), live[key])
	}
	return p.plan.schedule.spool.Flush()
}

// comparison is a key of the past, with the live key that stands for it.
type comparison struct {
	past        *transfer.Slot
	key, target []byte
	rec         op.Record  // to write
	wanted      op.Summary // of rec at target
	live        op.Summary // zero unless it exists
}

// compareKey handles a key of the past. live is zero unless the key exists.
func (p *planner) compareKey(past *transfer.Slot, key []byte, live op.Summary, exists bool) error {
	c := &comparison{past: past, key: key, target: p.scope.target(key), live: live}
	c.rec, _ = past.Lookup(key)
	wasLock := c.rec.Lock
	if wasLock {
		c.rec = unlocked(c.rec)
	}
	c.wanted = op.Summarize(past, key, c.rec, live.LastID)
	c.wanted.Bytes += int64(len(c.target) - len(key))
	expired := isOver(c.rec.Deadline, p.now)
	switch {
	case live.Lock:
		p.report(Lock, c)
	case exists && c.wanted.Digest == live.Digest:
		p.plan.Unchanged++
	case wasLock && (exists || expired):
		p.report(Lock, c)
	case wasLock:
		return p.planAbsentLock(c)
	case exists && expired:
		p.planDeletion(c.target, live)
	case expired:
		p.report(Expired, c)
	case !exists && isUnmarkedLock(key, c.rec, p.at):
		return p.planAbsentLock(c)
	case exists && p.scope.keepsLiveKeys():
		p.report(Keep, c)
	case exists:
		p.report(Revert, c)
		return p.planWrite(c, false)
	default:
		p.report(Restore, c)
		return p.planWrite(c, p.scope.keepsLiveKeys())
	}
	return nil
}

// planAbsentLock restores a key that may be a lock, if it is a marker.
func (p *planner) planAbsentLock(c *comparison) error {
	if !p.scope.WithLocks {
		mayBeReleased, err := p.mayBeReleased(c)
		if err != nil {
			return err
		}
		if mayBeReleased {
			p.report(Withhold, c)
			return nil
		}
	}
	p.report(Restore, c)
	return p.planWrite(c, true)
}

func (p *planner) mayBeReleased(c *comparison) (bool, error) {
	if !looksLikeMarker(c.key, c.rec.Value) {
		return true, nil
	}
	return p.released.mayHave(c.key)
}

func (p *planner) planWrite(c *comparison, ifAbsent bool) error {
	if err := p.guard.Reserve(c.wanted.Bytes); err != nil {
		return fmt.Errorf("%s has %d bytes: %w", transfer.Describe(c.key), c.wanted.Bytes, err)
	}
	o := op.Replace{Key: c.key, Image: op.ImageOf(c.past, c.key, c.rec), IfAbsent: ifAbsent}
	limits := p.plan.placed.Limits()
	if err := checkSize(c, o, limits); err != nil {
		return err
	}
	if err := (op.Replace{Key: c.target}).Check(limits); err != nil {
		return fmt.Errorf("%w: %s cannot go into that database: %v", client.ErrConditionNotMet, transfer.Describe(c.key), err)
	}
	o.Key = c.target
	growth := c.wanted.Bytes - c.live.Bytes
	compresses := !c.rec.Tree && p.plan.budget.savings.Compresses(c.target, c.rec.Value)
	stored := p.stored[string(c.key)]
	if compresses && stored > 0 { // it will probably shrink as it did then
		growth -= lru.Cost(len(c.target), len(c.rec.Value)) - lru.Cost(len(c.target), stored)
	}
	when := p.plan.schedule.addWrite(o, op.TypeOf(c.rec), growth)
	p.plan.budget.add(c.target, when, growth)
	if compresses && when == values {
		p.plan.budget.savings.Add(c.target, c.rec.Value, stored)
	}
	p.plan.estimated = p.plan.estimated || compresses
	return nil
}

// checkSize refuses a key of the past that is too large, however much room its group has.
func checkSize(c *comparison, o op.Replace, limits op.Limits) error {
	uploaded := op.Replace{Key: o.Key, Pieces: piecesOf(o.Image)}
	if err := uploaded.Check(limits); err != nil {
		return fmt.Errorf("%w: %s has %d bytes, too many for an undo (%v); use ringraft snapshot restore",
			client.ErrConditionNotMet, transfer.Describe(o.Key), len(o.Image), err)
	}
	check := func(k transfer.Key) error { return transfer.Check(k, limits) }
	var err error
	switch {
	case limits.MaxValue == op.MaxValueLimit: // the past cannot have had higher limits
	case c.wanted.Type == string(rdb.String):
		end := rdb.Part{Type: rdb.String, From: c.rec.Length()}
		end.DB, end.Key = database.Split(c.key)
		err = check(transfer.Key{Part: &end})
	case len(o.Image) > limits.MaxValue:
		err = c.past.Read(c.key, check)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", client.ErrConditionNotMet, err)
	}
	return nil
}

// planDeletion handles a live key that the past lacks.
func (p *planner) planDeletion(key []byte, live op.Summary) {
	c := &comparison{target: key, live: live}
	switch {
	case live.Lock:
		p.report(Lock, c)
	case p.scope.keepsLiveKeys():
		p.report(Keep, c)
	default:
		p.report(Delete, c)
		p.plan.schedule.add(freeing, op.Replace{Key: key})
		p.plan.budget.add(key, freeing, -live.Bytes)
	}
}

func (p *planner) report(action string, c *comparison) {
	db, name := database.Split(c.target)
	p.plan.add(Entry{
		Change:    Change{Action: action, Database: db, Key: name, Type: cmp.Or(c.wanted.Type, c.live.Type)},
		Conflict:  action == Revert || action == Keep && c.past != nil,
		PastBytes: c.wanted.Bytes,
		LiveBytes: c.live.Bytes,
	})
}
