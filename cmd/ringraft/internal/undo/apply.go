package undo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/transfer"
)

// patience is how long a request is tried. It outlasts a failover.
const patience = 30 * time.Second

// Apply writes the changes, and returns what it has done, also with an error. If the error matches [client.ErrUnknownOutcome], Unknown
// counts the keys in doubt. After any error, a new plan has the remaining changes.
//
// progress may be nil. It gets the number of keys that were written since its last call. These add up to [Counts.Changes] of the plan.
// Its calls do not overlap.
func (p *Plan) Apply(ctx context.Context, progress func(keys int)) (Counts, error) {
	done := &tally{progress: orSilent(progress)}
	done.counts = Counts{Unchanged: p.Unchanged, Expired: p.Expired, Kept: p.Kept, Locks: p.Locks, Native: p.Native}
	write := p.write
	if p.mayEvict || p.estimated {
		write = p.writeWatching
	}
	err := write(ctx, transfer.LoaderConfig{Cluster: direct.Of(p.client), Map: p.placed, Status: direct.Of(p.client).Status, Patience: patience}, done)
	p.Spared = done.spared
	return done.counts, err
}

// writeWatching is write for a plan that may cause evictions. They are an error unless the scope allows them.
func (p *Plan) writeWatching(ctx context.Context, cfg transfer.LoaderConfig, done *tally) error {
	nodes, err := direct.Of(p.client).Status(ctx)
	if err != nil {
		return fmt.Errorf("looking for evictions: %w", err)
	}
	cfg.Evictions = transfer.WatchEvictions(direct.Of(p.client), p.placed, nodes, direct.Of(p.client).Status)
	cfg.Evictions.ListIn(p.evictedKeys)
	if !p.mayEvict {
		err = cfg.Evictions.IgnoreQuotas(ctx, func(prefix string) bool { return !p.budget.raisesRule(prefix) })
	}
	if err != nil {
		return fmt.Errorf("looking for evictions: %w", err)
	}
	if err := p.write(ctx, cfg, done); err != nil {
		p.Evicted = cfg.Evictions.CountAfterFailure(ctx)
		return err
	}
	p.Evicted, err = cfg.Evictions.CountAtEnd(ctx)
	if err != nil {
		return fmt.Errorf("looking for evictions: %w", err)
	}
	if p.Evicted != nil && !p.mayEvict {
		return fmt.Errorf("%w; the values may have shrunk less than expected, so %s, or allow evictions with --may-evict", p.Evicted, transfer.RoomAdvice(p.placed))
	}
	return nil
}

// write commits one phase after the other.
func (p *Plan) write(ctx context.Context, cfg transfer.LoaderConfig, done *tally) error {
	loader := transfer.NewLoader(cfg)
	defer loader.Close()
	for when := range numPhases {
		err := loader.Commit(ctx, p.schedule.prepared(when), done.add)
		if done.doubt != nil {
			err = fmt.Errorf("%d more keys may or may not have changed: %w", done.counts.Unknown, done.doubt)
		}
		if err != nil {
			return fmt.Errorf("the undo stopped after %d of %d keys; repeat it to finish: %w", done.counts.Changes(), p.Changes(), err)
		}
	}
	return nil
}

// tally counts the outcomes of the writes.
type tally struct {
	progress func(keys int)

	mu     sync.Mutex
	counts Counts
	spared transfer.Names
	doubt  error // an unknown outcome
}

// add is a [transfer.Outcome].
func (t *tally) add(ops []op.Op, results []op.Result, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case errors.Is(err, client.ErrUnknownOutcome):
		t.counts.Unknown += int64(len(ops))
		t.doubt = err
	case err == nil:
		for i := range results {
			t.countLocked(ops[i].(op.Replace), &results[i])
		}
		t.progress(len(ops))
	}
}

func (t *tally) countLocked(o op.Replace, res *op.Result) {
	expired := res.Number == op.ReplaceExpired
	removes := len(o.Image) == 0 && o.Pieces == 0
	switch {
	case res.Number == op.ReplaceLocked:
		t.counts.Locks++
		t.spared.Add(o.Key)
	case res.Number == op.ReplacePresent:
		t.counts.Kept++
		t.spared.Add(o.Key)
	case res.Found && (removes || expired):
		t.counts.Deleted++
	case expired:
		t.counts.Expired++
	case removes:
		t.counts.Unchanged++
	case res.Found:
		t.counts.Reverted++
	default:
		t.counts.Restored++
	}
}
