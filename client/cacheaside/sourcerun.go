package cacheaside

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

const (
	// leaseTime is how long others wait for the load of a process that has died. A lease is renewed after a third of its time, which leaves
	// room for a failover.
	leaseTime = 6 * time.Second
	// shortLeaseTime is that of a source which is blocked, see nesting.go. Any other lease has more time left, unless its renewals fail.
	shortLeaseTime = 2500 * time.Millisecond
	// proofDelay is how long a caller that has joined waits for a renewal as its proof. Most loads end earlier, and need none.
	proofDelay = 50 * time.Millisecond
	// abandonedTime is how long a cancelled source without a time limit may still deliver its row.
	abandonedTime = time.Minute
)

var (
	errLeaseLost = op.Unavailable("the lease of the load could not be renewed, so another process may load the key")
	errAbandoned = fmt.Errorf("the loader has ignored the end of its context for %v: %w", abandonedTime, context.DeadlineExceeded)
)

// sourceRun runs a source, and keeps its leases meanwhile. The goroutine of the flight owns it.
type sourceRun struct {
	*flight
	frame   *frame
	leased  []*call
	renewAt time.Time
	isShort bool
	expiry  *time.Timer // cancels the source; nil unless the loads are strict
}

// wait starts the source, and returns what it has returned, or why the flight waits for it no longer. The slot is free when the source has ended.
func (run *sourceRun) wait(s slot, claimed time.Time) (outcomes []Outcome, failed result) {
	ctx, cancel := run.sourceContext()
	defer cancel(nil)
	wanted, abandon := ctx, func() {}
	if run.loads.Strict {
		wanted, abandon = context.WithCancel(ctx)
		defer abandon()
	}
	if run.loads.Strict && len(run.leased) > 0 {
		run.expiry = time.AfterFunc(time.Until(claimed.Add(leaseTime)), func() { cancel(errLeaseLost) })
		defer run.expiry.Stop()
	}
	run.renewAt = claimed.Add(leaseTime / 3)
	results := run.request.source.start(context.WithValue(wanted, frameKey{}, run.frame), run.frame.keys, s.release)
	defer run.frame.hasEnded.Store(true)
	timer := time.NewTimer(time.Until(run.renewAt))
	defer timer.Stop()
	joined, changed := run.joined, run.changed
	var abandoned <-chan time.Time
	for {
		select {
		case res := <-results:
			return res.outcomes, run.failureOf(ctx, res.err)
		case <-run.loads.ctx.Done():
			cancel(context.Cause(run.loads.ctx))
		case <-abandoned:
			cancel(errAbandoned)
		case <-joined:
			joined = nil
			timer.Reset(proofDelay)
		case <-changed:
			if run.loads.Strict && abandoned == nil && run.callers.Load() == 0 {
				abandon()
				abandoned = time.After(abandonedTime)
			}
			changed = nil
			timer.Reset(proofDelay)
		case <-timer.C:
			timer.Reset(run.maintain(ctx, joined == nil))
			joined, changed = run.joined, run.changed
		case <-ctx.Done():
			go run.reportLatePanic(results)
			return nil, run.failureOf(ctx, context.Cause(ctx))
		}
	}
}

func (run *sourceRun) sourceContext() (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(run.ctx)
	if run.loads.Timeout == 0 {
		return ctx, cancel
	}
	limited, stop := context.WithTimeoutCause(ctx, run.loads.Timeout, slowLoader(run.loads.Timeout))
	return limited, func(cause error) {
		cancel(cause)
		stop()
	}
}

// slowLoader is the error of a source that has reached its time limit.
type slowLoader time.Duration

func (d slowLoader) Error() string {
	return fmt.Sprintf("the loader took over %v: %v", time.Duration(d), context.DeadlineExceeded)
}

func (slowLoader) Unwrap() error { return context.DeadlineExceeded }

// failureOf returns the result of all calls for an error of their source, which may be nil.
func (run *sourceRun) failureOf(ctx context.Context, err error) result {
	if err == nil {
		return result{}
	}
	_, isPanic := ownPanic(err)
	isOfContext := !isPanic && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded))
	if isOfContext && ctx.Err() != nil {
		return result{Outcome: Outcome{Err: context.Cause(ctx)}, isSourceError: true}
	}
	return result{Outcome: Outcome{Err: err}, isSourceError: true, isPrivate: isOfContext && run.request.ctx.Err() != nil}
}

// reportLatePanic ends with a source that nobody waits for any more.
func (run *sourceRun) reportLatePanic(results <-chan sourceResult) {
	res := <-results
	p, isPanic := ownPanic(res.err)
	if isPanic {
		run.loads.Report(run.ctx, p.PanicError)
	}
}

// maintain renews the leases if that is due, or if a caller needs a proof. It returns when to call it again.
func (run *sourceRun) maintain(ctx context.Context, needsProof bool) time.Duration {
	awaited := run.frame.awaited()
	isBlocked := anyAwaited(awaited, func(c *call) bool { return c.isBlocked.Load() })
	if needsProof || isBlocked != run.isShort || !time.Now().Before(run.renewAt) {
		run.isShort = isBlocked
		run.renew(ctx)
	}
	if len(awaited) > 0 {
		return min(shortWatch, time.Until(run.renewAt))
	}
	return time.Until(run.renewAt)
}

// renew also keeps an outdated lease, since the next load must wait for this one.
func (run *sourceRun) renew(ctx context.Context) {
	kind, ttl := renewing, leaseTime
	if run.isShort {
		kind, ttl = shortening, shortLeaseTime
	}
	proof := run.loads.newProof()
	sent := time.Now()
	run.renewAt = sent.Add(ttl / 3)
	items := itemsOf(run.leased)
	run.loads.sender.share(ctx, kind, items)
	if ctx.Err() != nil {
		return
	}
	renewed := true
	for i, c := range run.leased {
		switch it := items[i]; {
		case it.err != nil:
			renewed = false
		case it.answer.Version == 0:
			c.token = 0
		case it.provesLease():
			c.proof.Store(proof)
		}
	}
	run.leased = withLease(run.leased)
	switch {
	case !renewed:
		run.renewAt = time.Now().Add(ttl / 12)
	case run.expiry == nil:
	case len(run.leased) == 0: // a write or a prefix lock has ended it
		run.expiry.Stop()
	default:
		run.expiry.Reset(time.Until(sent.Add(ttl)))
	}
}

// provesLease reports whether the answer to a renewal or a release shows that nobody has changed the key since the claim.
func (it *item) provesLease() bool {
	return it.err == nil && it.answer.Version == it.token && !it.answer.IsOutdatedLease()
}
