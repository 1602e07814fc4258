package cacheaside

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// leaseTime is how long others wait for the load of a process that has died. renewEvery leaves time for a failover.
	leaseTime  = 6 * time.Second
	renewEvery = 2 * time.Second
	// proofDelay is how long a caller that has joined waits for a renewal as its proof. Most loads end earlier, and need none.
	proofDelay = 50 * time.Millisecond
	// After a refresh that has failed, or that another process has, its keys get no other one for so long.
	failedRefreshPause  = time.Second
	foreignRefreshPause = 100 * time.Millisecond
)

// flight loads some keys together, in a goroutine of its own.
type flight struct {
	loads       *Loads
	source      Source
	refreshes   bool // its keys have stale values, so it waits for nobody else
	independent bool // it loads the keys that others are loading, too. See nesting.go
	calls       []*call
	ctx         context.Context // ends when all callers have left
	cancel      context.CancelCauseFunc
	joined      tasks.Signal // says that a caller has joined

	// The mutex of loads guards these.
	index   map[string]*call // in which later callers find its calls
	callers int              // once for each of their keys

	// Only the goroutine uses these.
	pause   time.Duration // after a refresh
	doubted []*claim      // whose leases may still exist
}

func (f *flight) add(m Missing) *call {
	c := &call{flight: f, Missing: m, lost: make(chan struct{}), done: make(chan struct{})}
	f.calls = append(f.calls, c)
	f.index[m.Key] = c
	return c
}

func (f *flight) detachLocked(calls ...*call) {
	for _, c := range calls {
		if f.index[c.Key] == c {
			delete(f.index, c.Key)
		}
	}
}

// detach makes later callers of a key start another flight.
func (f *flight) detach(c *call) {
	f.loads.mu.Lock()
	defer f.loads.mu.Unlock()
	f.detachLocked(c)
}

func (f *flight) finish(c *call, o Outcome) {
	if !f.refreshes {
		f.detach(c)
	}
	c.outcome = o
	close(c.done)
}

// fail ends calls. Their error is reported if no caller can get it.
func (f *flight) fail(err error, calls ...*call) {
	if f.refreshes && f.ctx.Err() == nil {
		f.pause = failedRefreshPause
		f.loads.Report(fmt.Errorf("refreshing %s: %w", describe(keysOf(calls)), err))
	}
	for _, c := range calls {
		f.finish(c, Outcome{Err: err})
	}
}

// describe names the keys of an error.
func describe(keys []string) string {
	if len(keys) == 1 {
		return fmt.Sprintf("%.100q", keys[0])
	}
	return fmt.Sprintf("%.100q and %d more keys", keys[0], len(keys)-1)
}

func (f *flight) run() {
	open := f.calls
	for round := 0; len(open) > 0; round++ {
		if round > 1 { // the clocks of two nodes may disagree on the end of a lease
			_ = f.loads.cluster.Caller.Pause(f.ctx, 0) // the context is looked at next
		}
		if f.ctx.Err() != nil {
			f.fail(context.Cause(f.ctx), open...)
			break
		}
		open = f.round(open)
	}
	for _, cl := range f.doubted {
		cl.releasePatiently(f.loads.ctx)
	}
	if f.refreshes {
		f.endRefresh()
	}
}

func (f *flight) endRefresh() {
	f.loads.cluster.Caller.Sleep(f.loads.ctx, f.pause)
	f.loads.mu.Lock()
	defer f.loads.mu.Unlock()
	f.detachLocked(f.calls...)
	f.loads.refreshing--
}

// round loads the keys whose leases it gets, and waits for the others. It returns those that are still missing.
func (f *flight) round(calls []*call) (open []*call) {
	proof := f.loads.newProof()
	cl := &claim{cluster: f.loads.cluster, guard: f.loads.Guard, owner: rand.Uint64() | 1}
	own, foreign := f.claim(cl, calls)
	if len(own) > 0 {
		f.load(cl, own)
	}
	if len(cl.doubted) > 0 {
		f.doubted = append(f.doubted, cl)
	}
	if f.refreshes {
		for _, c := range foreign {
			f.pause = max(f.pause, foreignRefreshPause)
			f.finish(c, Outcome{})
		}
		return nil
	}
	return f.await(cl, foreign, proof)
}

// claim divides the calls into those to load and those to wait for. The rest has failed.
func (f *flight) claim(cl *claim, calls []*call) (own, foreign []*call) {
	var asked []*call
	for _, c := range calls {
		if c.Unleased {
			own = append(own, c)
		} else {
			asked = append(asked, c)
		}
	}
	var hidden failures
	for i, err := range cl.acquire(f.ctx, asked) {
		c := asked[i]
		switch {
		case err == nil && c.token == 0 && !f.independent:
			foreign = append(foreign, c)
		case err == nil:
			own = append(own, c)
		case !f.survives(err):
			f.fail(err, c)
		case f.refreshes: // the new value could not be stored
			hidden.add(c.Key, err)
			f.pause = failedRefreshPause
			f.finish(c, Outcome{})
		default:
			hidden.add(c.Key, err)
			own = append(own, c)
		}
	}
	hidden.report("claiming", f.loads.Report)
	return own, foreign
}

// survives reports whether the source should be called in spite of an error of the cluster.
func (f *flight) survives(err error) bool {
	return f.ctx.Err() == nil && (errors.Is(err, op.ErrOutOfMemory) || f.loads.Guard != nil && IsOutage(err))
}

// await finishes the calls whose values other processes store. proof is from before the claim, which has found their leases.
func (f *flight) await(cl *claim, calls []*call, proof uint64) (open []*call) {
	var hidden failures
	for i, o := range cl.await(f.ctx, calls) {
		c := calls[i]
		switch {
		case o.Err != nil && f.survives(o.Err):
			hidden.add(c.Key, o.Err)
			c.Unleased = true
			open = append(open, c)
		case o.Err != nil:
			f.fail(o.Err, c)
		case o.Found && o.Version != c.Replaces:
			c.proof.Store(proof)
			f.loads.cluster.Wrote(c.Key) // a near cache may not have heard of the value yet
			f.finish(c, o)
		default:
			open = append(open, c)
		}
	}
	hidden.report("waiting for", f.loads.Report)
	return open
}

// load calls the source, and stores the entries whose leases still hold.
func (f *flight) load(cl *claim, calls []*call) {
	proof := f.loads.newProof()
	for _, c := range calls {
		c.proof.Store(proof)
	}
	entries, err := f.callSource(cl, calls)
	detached := context.WithoutCancel(f.ctx) // otherwise other processes would wait for the end of the leases
	if err != nil {
		cl.release(detached, calls)
		f.fail(err, calls...)
		return
	}
	proof = f.loads.newProof()
	var hidden failures
	for i, stored := range cl.store(detached, calls, entries) {
		c := calls[i]
		o := Outcome{Entry: entries[i]}
		switch {
		case stored.leased:
			o.Version = stored.version
			c.proof.Store(proof)
		case stored.err != nil && (f.loads.Guard != nil || f.refreshes):
			hidden.add(c.Key, stored.err)
			f.pause = failedRefreshPause
		default:
			o.Err = stored.err
		}
		defer f.finish(c, o) // after the report, so that callers find it counted
	}
	hidden.report("storing", f.loads.Report)
}

// callSource renews the leases while the source runs.
func (f *flight) callSource(cl *claim, calls []*call) ([]Entry, error) {
	ctx, cancel := f.sourceContext()
	defer cancel()
	keys := keysOf(calls)
	results := f.source.start(f.loads.withFrame(ctx, keys), keys)
	renewal := time.NewTimer(renewEvery)
	defer renewal.Stop()
	joined := f.joined
	for {
		select {
		case result := <-results:
			return result.entries, result.err
		case <-ctx.Done():
			go f.reportLatePanic(results)
			return nil, context.Cause(ctx)
		case <-joined:
			joined = nil
			renewal.Reset(proofDelay)
		case <-renewal.C:
			f.renew(ctx, cl, calls)
			joined = f.joined
			renewal.Reset(renewEvery)
		}
	}
}

func (f *flight) sourceContext() (context.Context, context.CancelFunc) {
	if f.loads.Timeout == 0 {
		return context.WithCancel(f.ctx)
	}
	cause := fmt.Errorf("the loader took over %v: %w", f.loads.Timeout, context.DeadlineExceeded)
	return context.WithTimeoutCause(f.ctx, f.loads.Timeout, cause)
}

// reportLatePanic ends with a source that nobody waits for any more.
func (f *flight) reportLatePanic(results <-chan sourceResult) {
	result := <-results
	if p, isPanic := result.err.(panicked); isPanic {
		f.loads.Report(p.PanicError)
	}
}

// renew also tells the callers that have joined whether they can use the result.
func (f *flight) renew(ctx context.Context, cl *claim, calls []*call) {
	proof := f.loads.newProof()
	held, lost := cl.renew(ctx, calls)
	for _, c := range held {
		c.proof.Store(proof)
	}
	for _, c := range lost {
		f.detach(c)
		close(c.lost)
	}
}

// failures are the errors of some keys of one step. They make one report.
type failures struct {
	keys  []string
	first error
}

func (f *failures) add(key string, err error) {
	if errors.Is(err, ErrBypassed) { // the beginning of the outage was reported
		return
	}
	if f.first == nil {
		f.first = err
	}
	f.keys = append(f.keys, key)
}

func (f *failures) report(step string, report func(error)) {
	if f.first != nil {
		report(fmt.Errorf("%s %s: %w", step, describe(f.keys), f.first))
	}
}
