package cacheaside

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/caller"
)

// Source loads the entries of keys, in their order. An entry that is not Found is not stored.
type Source func(ctx context.Context, keys []string) ([]Entry, error)

// Missing is a key that a caller wants to have loaded.
type Missing struct {
	Key      string
	Replaces uint64 // as in op.Load
	Unleased bool   // call the source without asking the cluster, and store nothing
}

// LoadConfig says how [Loads] deals with failures.
type LoadConfig struct {
	// Guard bounds the requests. With it, a load succeeds although the cluster fails. With nil, the cluster's errors are the result.
	Guard *Guard
	// Timeout bounds each call of a source. 0 is no bound.
	Timeout time.Duration
	// Report gets the errors that no caller gets.
	Report func(error)
}

// Loads has the flights of one client or cache.
type Loads struct {
	LoadConfig
	cluster *Cluster
	ctx     context.Context // ends with Close
	stop    context.CancelCauseFunc
	clock   atomic.Uint64 // the last proof
	flights sync.WaitGroup

	mu         sync.Mutex
	misses     map[string]*call // that callers can join
	refreshes  map[string]*call // nobody joins these
	refreshing int              // flights
}

// maxRefreshes is how many flights refresh stale values at a time. Beyond it, a value stays stale until a later read.
const maxRefreshes = 256

// NewLoads returns loads without a flight.
func NewLoads(cluster *Cluster, cfg LoadConfig) *Loads {
	l := &Loads{LoadConfig: cfg, cluster: cluster}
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
	outcomes := make([]Outcome, len(missing))
	frame := l.frameOf(ctx)
	independent := frame.couldDeadlock(missing)
	if independent && frame.depth >= maxNesting {
		return slices.Repeat([]Outcome{{Err: errCycle}}, len(missing))
	}
	open := make([]int, len(missing))
	for i := range open {
		open[i] = i
	}
	for len(open) > 0 {
		own := &flight{loads: l, source: source, independent: independent}
		open = l.loadOnce(ctx, came, missing, open, own, outcomes)
	}
	return outcomes
}

// loadOnce fills the outcomes at the open positions. It returns those whose result has no proof for this caller.
func (l *Loads) loadOnce(ctx context.Context, came Arrival, missing []Missing, open []int, own *flight, outcomes []Outcome) (unproven []int) {
	calls := l.join(ctx, missing, open, own)
	defer l.leave(calls)
	for n, c := range calls {
		outcome, usable := c.await(ctx, came)
		if c.flight == own {
			passOnPanic(outcome.Err)
		}
		if usable {
			outcomes[open[n]] = outcome
		} else {
			unproven = append(unproven, open[n])
		}
	}
	return unproven
}

// join returns a call for each open position. The new ones belong to the flight own.
func (l *Loads) join(ctx context.Context, missing []Missing, open []int, own *flight) (calls []*call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.misses == nil {
		l.misses = map[string]*call{}
	}
	own.index = l.misses
	if own.independent {
		own.index = map[string]*call{}
	}
	for _, i := range open {
		c := own.index[missing[i].Key]
		if c == nil {
			c = own.add(missing[i])
		} else {
			c.flight.joined.Send()
		}
		c.flight.callers++
		calls = append(calls, c)
	}
	if len(own.calls) > 0 {
		l.startLocked(ctx, own)
	}
	return calls
}

// leave ends the flights for which nobody waits any more.
func (l *Loads) leave(calls []*call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range calls {
		f := c.flight
		f.callers--
		if f.callers > 0 {
			continue
		}
		f.cancel(nil)
		if !f.refreshes {
			f.detachLocked(f.calls...)
		}
	}
}

// startLocked gives the flight the values of ctx, but not its end.
func (l *Loads) startLocked(ctx context.Context, f *flight) {
	f.joined = tasks.NewSignal()
	f.ctx, f.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	if l.ctx.Err() != nil {
		f.cancel(caller.ErrClosed)
		go f.run() // it sends nothing
		return
	}
	l.flights.Go(func() {
		forget := context.AfterFunc(l.ctx, func() { f.cancel(caller.ErrClosed) })
		defer forget()
		defer f.cancel(nil)
		f.run()
	})
}

// Refresh loads stale keys again, in the background. It leaves out those that any process is refreshing already.
func (l *Loads) Refresh(ctx context.Context, stale []Missing, source Source) {
	l.startRefresh(ctx, stale, source)
}

// RefreshNow is Refresh for one key, and waits for it. It returns false if the stale value must serve. It passes on a panic of source.
func (l *Loads) RefreshNow(ctx context.Context, stale Missing, source Source) (e Entry, refreshed bool) {
	came := l.Arrive()
	calls := l.startRefresh(ctx, []Missing{stale}, source)
	if len(calls) == 0 {
		return Entry{}, false
	}
	defer l.leave(calls)
	outcome, _ := calls[0].await(ctx, came)
	passOnPanic(outcome.Err)
	return outcome.Entry, outcome.Found
}

func (l *Loads) startRefresh(ctx context.Context, stale []Missing, source Source) []*call {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.refreshes == nil {
		l.refreshes = map[string]*call{}
	}
	f := &flight{loads: l, source: source, index: l.refreshes, refreshes: true, callers: 1}
	for _, m := range stale {
		if l.refreshing < maxRefreshes && cmp.Or(l.refreshes[m.Key], l.misses[m.Key]) == nil {
			f.add(m)
		}
	}
	if len(f.calls) > 0 {
		l.refreshing++
		l.startLocked(ctx, f)
	}
	return f.calls
}
