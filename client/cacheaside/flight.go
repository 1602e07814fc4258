package cacheaside

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// After a refresh that has failed, or that another process has, its keys get no other one for so long.
const (
	failedRefreshPause  = time.Second
	foreignRefreshPause = 100 * time.Millisecond
)

// flight takes the calls that one caller has begun through their states, in a goroutine of its own.
type flight struct {
	loads     *Loads
	request   *request        // has the source
	ctx       context.Context // has the values of the caller's context, and never ends
	calls     []*call         // fixed once it has started
	refreshes bool            // its keys have stale values, so it waits for nobody else

	callers  atomic.Int64 // once for each of their keys
	isExempt atomic.Bool  // it needs no further slot: it has one, or a source that has one waits for it
	isNested atomic.Bool  // a source has waited for it
	joined   tasks.Signal // a caller has joined
	changed  tasks.Signal // it has lost its callers or has become exempt, or its source has begun to wait

	// Only the goroutine uses these.
	pause   time.Duration // after a refresh
	doubted []*call       // whose leases may exist, although nobody renews them
}

func newFlight(r *request) *flight {
	return &flight{loads: r.loads, request: r, ctx: context.WithoutCancel(r.ctx), joined: tasks.NewSignal(), changed: tasks.NewSignal()}
}

// addLocked lets later callers find the new call in index, unless that is nil.
func (f *flight) addLocked(m Missing, index map[string]*call) *call {
	c := &call{key: m.Key, replaces: m.Replaces, unleased: m.Unleased, flight: f, index: index, done: make(chan struct{})}
	f.calls = append(f.calls, c)
	if index != nil {
		index[m.Key] = c
	}
	return c
}

func (f *flight) run() {
	f.claimAndLoad()
	if len(f.doubted) > 0 { // within the client's time limit. If that fails too, they expire
		patient := &Sender{cluster: f.loads.sender.cluster, owner: f.loads.sender.owner}
		patient.send(f.loads.ctx, releasing, itemsOf(f.doubted), false)
	}
	if f.refreshes {
		tasks.Pause(f.loads.ctx, f.pause)
		f.loads.endRefresh(f.calls)
	}
}

func (f *flight) claimAndLoad() {
	slot, admitted := f.admit()
	if !admitted {
		return
	}
	proof := f.loads.newProof()
	claimed := time.Now()
	own, foreign := f.claim()
	switch {
	case len(foreign) == 0:
	case f.refreshes:
		f.pause = max(f.pause, foreignRefreshPause)
		f.finish(result{isRetry: true}, foreign...)
	default:
		f.loads.flights.Go(func() { f.watch(foreign, proof) })
	}
	if len(own) == 0 {
		slot.release()
		return
	}
	f.load(own, slot, claimed)
}

func (f *flight) finish(r result, calls ...*call) {
	for _, c := range calls {
		f.loads.finish(c, r)
	}
}

// fail ends calls with an error. It is reported if no caller may get it.
func (f *flight) fail(r result, calls ...*call) {
	if f.refreshes && f.loads.ctx.Err() == nil && !r.isPrivate {
		f.pause = failedRefreshPause
		f.loads.Report(f.ctx, fmt.Errorf("refreshing %s: %w", describe(keysOf(calls)), r.Err))
	}
	r.waited = NoPatience
	f.finish(r, calls...)
}

func failure(err error) result { return result{Outcome: Outcome{Err: err}} }

// describe names the keys of an error.
func describe(keys []string) string {
	if len(keys) == 1 {
		return fmt.Sprintf("%.100q", keys[0])
	}
	return fmt.Sprintf("%.100q and %d more keys", keys[0], len(keys)-1)
}

// claim divides the calls into those to load and those to watch. The rest has ended.
func (f *flight) claim() (own, foreign []*call) {
	var asked []*call
	for _, c := range f.calls {
		if c.unleased {
			own = append(own, c)
		} else {
			asked = append(asked, c)
		}
	}
	items := itemsOf(asked)
	f.loads.sender.share(f.ctx, claiming, items)
	var hidden failures
	for i, c := range asked {
		err := items[i].err
		c.token = items[i].answer.Version
		c.isContested = items[i].answer.Found || f.loads.sinceOf(c) != 0
		if err != nil && !errors.Is(err, ErrBypassed) && !isMistake(err) {
			f.doubted = append(f.doubted, c)
		}
		watches := false
		if err == nil && c.token == 0 {
			watches = f.loads.beginWatch(c)
		}
		switch {
		case watches:
			foreign = append(foreign, c)
		case err == nil:
			own = append(own, c)
		case !f.survives(err):
			f.fail(failure(err), c)
		case f.refreshes: // the new value could not be stored
			hidden.add(c.key, err)
			f.pause = failedRefreshPause
			f.finish(result{isRetry: true}, c)
		default:
			hidden.add(c.key, err)
			own = append(own, c)
		}
	}
	hidden.report(f, "claiming")
	return own, foreign
}

// survives reports whether the source should be called in spite of an error of the cluster.
func (f *flight) survives(err error) bool {
	return f.loads.ctx.Err() == nil && (errors.Is(err, op.ErrOutOfMemory) || !f.loads.Strict && IsOutage(err))
}

// failures are the errors of some keys of one step. They make one report.
type failures struct {
	keys  []string
	first error
}

func (all *failures) add(key string, err error) {
	if errors.Is(err, ErrBypassed) { // the beginning of the outage was reported
		return
	}
	if all.first == nil {
		all.first = err
	}
	all.keys = append(all.keys, key)
}

func (all *failures) report(f *flight, action string) {
	if all.first != nil {
		f.loads.Report(f.ctx, fmt.Errorf("%s %s: %w", action, describe(all.keys), all.first))
	}
}
