package caller

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// A read at level Available is a fresh read with a short time limit, and then a local one: the fallback. During an outage of its group,
// it is only the fallback. See docs/decisions/0041-fresh-reads-from-memory.md.

// staleKey finds a staleNote in a context.
type staleKey struct{}

// staleNote records a fallback for one call of [TrackStale].
type staleNote struct {
	stale atomic.Bool
	outer *staleNote // of an enclosing call, or nil
}

// TrackStale returns a context for reads at level Available. stale reports whether any of them was answered at level Local.
func TrackStale(ctx context.Context) (_ context.Context, stale func() bool) {
	note := new(staleNote)
	note.outer, _ = ctx.Value(staleKey{}).(*staleNote)
	return context.WithValue(ctx, staleKey{}, note), note.stale.Load
}

func noteStale(ctx context.Context) {
	for note, _ := ctx.Value(staleKey{}).(*staleNote); note != nil; note = note.outer {
		note.stale.Store(true)
	}
}

// asFallback returns the options of the second read.
func (o Options) asFallback() Options {
	o.Level, o.fallback = op.Local, true
	return o
}

// mayFallBack reports whether an operation reads records. All others treat Available as Fresh.
func mayFallBack(o op.Op) bool {
	return op.SpecOf(o.Code()).Class == op.ClassRead && op.PatienceOf(o) == 0
}

// doAvailable is do at level Available. The fallback gets at least half of the time.
func (c *Caller) doAvailable(ctx context.Context, o op.Op, opts Options) op.Result {
	g, together := c.newest().groupOf(o)
	if !together {
		return op.Fail(errSplit)
	}
	end, limited := ctx.Deadline()
	if !limited {
		end = time.Now().Add(c.cfg.RequestTimeout)
	}
	if patience := c.outages.patience(g.id); patience > 0 {
		short, cancel := context.WithTimeout(ctx, min(patience, time.Until(end)/2))
		res := c.do(short, o, opts.At(op.Fresh))
		if cancel(); !res.Err.Is(op.ErrUnavailable) || ctx.Err() != nil {
			return res
		}
		c.outages.suspect(g.id)
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	res := c.do(ctx, o, opts.asFallback())
	if res.Err == nil || res.Index != 0 { // a refusal, such as that of a wrong type, may be out of date too
		noteStale(ctx)
	}
	return res
}

// availableRead is a started read at level Available. The answer to its fresh read competes with a timer.
type availableRead struct {
	caller *Caller
	op     op.Op
	opts   Options
	group  uint64
	reply  op.Replier

	mu      sync.Mutex
	timer   *time.Timer // nil if the answer came at once
	decided bool
}

func (r *availableRead) start() {
	patience := r.caller.outages.patience(r.group)
	if patience <= 0 {
		r.caller.startRead(r.op, r.opts.asFallback(), r.reply)
		return
	}
	r.caller.startRead(r.op, r.opts.At(op.Fresh), r)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.decided {
		r.timer = time.AfterFunc(patience, func() { r.Reply(op.Fail(op.Unavailable("the fresh read took too long"))) })
	}
}

// Reply gets the answer to the fresh read, and the error of the timer. The first of them counts.
func (r *availableRead) Reply(res op.Result) {
	switch {
	case !r.decide():
	case res.Err.Is(op.ErrUnavailable):
		r.caller.outages.suspect(r.group)
		r.caller.startRead(r.op, r.opts.asFallback(), r.reply)
	default:
		r.reply.Reply(res)
	}
}

// Reserve refuses a fresh read that has lost against the timer.
func (r *availableRead) Reserve(bytes int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.decided && reserveAt(r.reply, bytes)
}

func (r *availableRead) decide() (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timer != nil {
		r.timer.Stop()
	}
	first, r.decided = !r.decided, true
	return first
}
