package cacheaside

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/transport/caller"
)

// Source loads the outcomes of keys, in their order. An entry that is not Found is not stored. The error concerns all keys.
type Source func(ctx context.Context, keys []string) ([]Outcome, error)

// Missing is a key that a caller wants to have loaded.
type Missing struct {
	Key      string
	Replaces uint64   // as in op.Load
	Unleased bool     // call the source without asking the cluster, and store nothing
	Waited   Patience // for earlier loads

	counted uint64 // the last lease that Waited includes
	since   uint64 // the leases from this token on are younger than the caller. 0 is unknown
}

// LoadConfig says how [Loads] deals with failures.
type LoadConfig struct {
	// Strict makes the cluster's errors the result. It also cancels a source whose lease may have expired, or whose callers have left.
	// Otherwise a load succeeds although the cluster fails.
	Strict bool
	// Timeout bounds each call of a source, and the wait for Limit. 0 is no bound, and needs Strict and no Limit.
	Timeout time.Duration
	// Limit may be nil.
	Limit *Limit
	// Report gets the errors that no caller gets.
	Report func(context.Context, error)
}

// Loads has the flights of one client or cache.
type Loads struct {
	LoadConfig
	sender  *Sender
	ctx     context.Context // ends with Close
	stop    context.CancelCauseFunc
	clock   atomic.Uint64 // the last proof
	flights sync.WaitGroup

	mu         sync.Mutex
	calls      map[string]*call
	retries    map[string]*call // beside a batch, for the callers whom another batch has failed
	refreshed  map[string]bool  // keys that get no further refresh yet
	refreshing int              // flights
}

// maxRefreshes is how many flights refresh stale values at a time. Beyond it, a value stays stale until a later read.
const maxRefreshes = 256

// NewLoads returns loads without a flight. sender may be nil if all keys are Unleased.
func NewLoads(sender *Sender, cfg LoadConfig) *Loads {
	l := &Loads{LoadConfig: cfg, sender: sender, calls: map[string]*call{}, retries: map[string]*call{}, refreshed: map[string]bool{}}
	l.ctx, l.stop = context.WithCancelCause(context.Background())
	return l
}

// Close ends all flights and waits for them, but not for their sources.
func (l *Loads) Close() {
	l.mu.Lock()
	l.stop(caller.ErrClosed)
	l.mu.Unlock()
	l.flights.Wait()
}

// Arrival is the moment at which a caller came. It is before all proofs with a higher number.
type Arrival uint64

// Arrive returns the present moment.
func (l *Loads) Arrive() Arrival { return Arrival(l.clock.Load()) }

// newProof must be called before the request or the source that is the proof.
func (l *Loads) newProof() uint64 { return l.clock.Add(1) }

// Load returns the outcomes of distinct keys, in their order. It passes on a panic of source. Callers share the bytes of an entry.
func (l *Loads) Load(ctx context.Context, came Arrival, missing []Missing, source Source) []Outcome {
	r := &request{loads: l, ctx: ctx, came: came, missing: slices.Clone(missing), source: source, frame: frameOf(ctx)}
	err := r.frame.checkCycle(l, missing)
	if err != nil {
		return slices.Repeat([]Outcome{{Err: err}}, len(missing))
	}
	return r.run()
}

func (l *Loads) startLocked(f *flight) {
	switch {
	case len(f.calls) == 0:
	case l.ctx.Err() != nil:
		go f.run() // it sends nothing
	default:
		l.flights.Go(f.run)
	}
}

// finish ends a call. Later callers of its key start another one.
func (l *Loads) finish(c *call, r result) {
	l.mu.Lock()
	c.unlistLocked()
	l.mu.Unlock()
	c.result = r
	close(c.done)
}

// Refresh loads stale keys again, in the background. It leaves out those that any process is loading already.
func (l *Loads) Refresh(ctx context.Context, stale []Missing, source Source) {
	l.startRefresh(&request{loads: l, ctx: ctx, missing: stale, source: source})
}

// RefreshNow is Refresh for one key, and waits for it. It returns false if the stale value must serve. It passes on a panic of source.
func (l *Loads) RefreshNow(ctx context.Context, stale Missing, source Source) (o Outcome, refreshed bool) {
	r := &request{loads: l, ctx: ctx, missing: []Missing{stale}, source: source, frame: frameOf(ctx)}
	calls := l.startRefresh(r)
	if len(calls) == 0 {
		return Outcome{}, false
	}
	r.frame.beginWait(calls)
	defer r.leave(calls)
	select {
	case <-calls[0].done:
	case <-ctx.Done():
		return Outcome{}, false
	}
	o = calls[0].result.Outcome
	passOnPanic(o.Err)
	return o, o.Found || o.IsGone
}

func (l *Loads) startRefresh(r *request) []*call {
	l.mu.Lock()
	defer l.mu.Unlock()
	var f *flight
	for _, m := range r.missing {
		if l.refreshing >= maxRefreshes || l.refreshed[m.Key] || l.calls[m.Key] != nil {
			continue
		}
		if f == nil {
			f = newFlight(r)
		}
		l.refreshed[m.Key] = true
		f.addLocked(m, l.calls)
	}
	if f == nil {
		return nil
	}
	f.refreshes = true
	f.callers.Add(1)
	l.refreshing++
	l.startLocked(f)
	return f.calls
}

func (l *Loads) endRefresh(calls []*call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range calls {
		delete(l.refreshed, c.key)
	}
	l.refreshing--
}
