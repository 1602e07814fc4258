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

// hold runs a source, and keeps its leases meanwhile. The goroutine of the flight owns it.
type hold struct {
	*flight
	frame   *frame
	leased  []*call
	renewAt time.Time
	isShort bool
	expiry  *time.Timer // cancels the source; nil unless the loads are strict
}

// run returns what the source has returned, or why the flight waits for it no longer. The slot is free when the source has ended.
func (h *hold) run(s slot, claimed time.Time) (outcomes []Outcome, failed result) {
	ctx, cancel := h.sourceContext()
	defer cancel(nil)
	wanted, abandon := ctx, func() {}
	if h.loads.Strict {
		wanted, abandon = context.WithCancel(ctx)
		defer abandon()
	}
	if h.loads.Strict && len(h.leased) > 0 {
		h.expiry = time.AfterFunc(time.Until(claimed.Add(leaseTime)), func() { cancel(errLeaseLost) })
		defer h.expiry.Stop()
	}
	h.renewAt = claimed.Add(leaseTime / 3)
	results := h.request.source.start(context.WithValue(wanted, frameKey{}, h.frame), h.frame.keys, s.release)
	defer h.frame.hasEnded.Store(true)
	timer := time.NewTimer(time.Until(h.renewAt))
	defer timer.Stop()
	joined, changed := h.joined, h.changed
	var abandoned <-chan time.Time
	for {
		select {
		case res := <-results:
			return res.outcomes, h.failureOf(ctx, res.err)
		case <-h.loads.ctx.Done():
			cancel(context.Cause(h.loads.ctx))
		case <-abandoned:
			cancel(errAbandoned)
		case <-joined:
			joined = nil
			timer.Reset(proofDelay)
		case <-changed:
			if h.loads.Strict && abandoned == nil && h.callers.Load() == 0 {
				abandon()
				abandoned = time.After(abandonedTime)
			}
			changed = nil
			timer.Reset(proofDelay)
		case <-timer.C:
			timer.Reset(h.maintain(ctx, joined == nil))
			joined, changed = h.joined, h.changed
		case <-ctx.Done():
			go h.reportLatePanic(results)
			return nil, h.failureOf(ctx, context.Cause(ctx))
		}
	}
}

func (h *hold) sourceContext() (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(h.ctx)
	if h.loads.Timeout == 0 {
		return ctx, cancel
	}
	limited, stop := context.WithTimeoutCause(ctx, h.loads.Timeout, slowLoader(h.loads.Timeout))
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
func (h *hold) failureOf(ctx context.Context, err error) result {
	if err == nil {
		return result{}
	}
	_, isPanic := ownPanic(err)
	isOfContext := !isPanic && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded))
	if isOfContext && ctx.Err() != nil {
		return result{Outcome: Outcome{Err: context.Cause(ctx)}, isSourceError: true}
	}
	return result{Outcome: Outcome{Err: err}, isSourceError: true, isPrivate: isOfContext && h.request.ctx.Err() != nil}
}

// reportLatePanic ends with a source that nobody waits for any more.
func (h *hold) reportLatePanic(results <-chan sourceResult) {
	res := <-results
	p, isPanic := ownPanic(res.err)
	if isPanic {
		h.loads.Report(h.ctx, p.PanicError)
	}
}

// maintain renews the leases if that is due, or if a caller needs a proof. It returns when to call it again.
func (h *hold) maintain(ctx context.Context, needsProof bool) time.Duration {
	awaited := h.frame.awaited()
	isBlocked := anyAwaited(awaited, func(c *call) bool { return c.isBlocked.Load() })
	if needsProof || isBlocked != h.isShort || !time.Now().Before(h.renewAt) {
		h.isShort = isBlocked
		h.renew(ctx)
	}
	if len(awaited) > 0 {
		return min(shortWatch, time.Until(h.renewAt))
	}
	return time.Until(h.renewAt)
}

// renew also keeps an outdated lease, since the next load must wait for this one.
func (h *hold) renew(ctx context.Context) {
	kind, ttl := renewing, leaseTime
	if h.isShort {
		kind, ttl = shortening, shortLeaseTime
	}
	proof := h.loads.newProof()
	sent := time.Now()
	h.renewAt = sent.Add(ttl / 3)
	items := itemsOf(h.leased)
	h.loads.sender.share(ctx, kind, items)
	if ctx.Err() != nil {
		return
	}
	renewed := true
	for i, c := range h.leased {
		switch it := items[i]; {
		case it.err != nil:
			renewed = false
		case it.answer.Version == 0:
			c.token = 0
		case it.provesLease():
			c.proof.Store(proof)
		}
	}
	h.leased = withLease(h.leased)
	switch {
	case !renewed:
		h.renewAt = time.Now().Add(ttl / 12)
	case h.expiry == nil:
	case len(h.leased) == 0: // a write has ended it
		h.expiry.Stop()
	default:
		h.expiry.Reset(time.Until(sent.Add(ttl)))
	}
}

// provesLease reports whether the answer to a renewal or a release shows that nobody has changed the key since the claim.
func (it *item) provesLease() bool {
	return it.err == nil && it.answer.Version == it.token && !it.answer.IsOutdatedLease()
}
