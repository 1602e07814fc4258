package cacheaside

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// longWatch is how long one request waits for the load of another process.
	longWatch = 2 * time.Second
	// shortWatch is for requests that would notice a change late: of another key than the first, or of a lease's time.
	shortWatch = 100 * time.Millisecond
)

// watched is a call whose key another process loads.
type watched struct {
	*call
	claimed    uint64 // the proof from before the claim
	known      uint64 // as in op.WatchLoads
	wanted     uint64 // the lowest token whose shared result serves the callers who came before a sighting
	isPopular  bool   // callers have joined, so more probably will. It then polls, and abandons no further request
	isDoubtful bool   // the lease is outdated or short, so it will probably end without a value
}

// watch ends the calls as the loads of other processes end. claimed is a proof from before the claim, which has found their leases.
func (f *flight) watch(calls []*call, claimed uint64) {
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	defer context.AfterFunc(f.loads.ctx, cancel)()
	setBlocked(calls, true)
	open := make([]*watched, len(calls))
	for i, c := range calls {
		open[i] = &watched{call: c, claimed: claimed}
	}
	for kind := looking; len(open) > 0; kind = f.nextWatch(open, kind) {
		items := make([]*item, len(open))
		for i, w := range open {
			items[i] = w.prepare(kind)
		}
		var proof uint64
		if kind == looking {
			proof = f.loads.newProof()
		}
		answered := f.ask(ctx, kind, open[0], items)
		if answered {
			open = f.update(open, items, proof)
		}
	}
}

// ask sends a request. It abandons a long one when a caller has joined, who needs a sighting.
func (f *flight) ask(ctx context.Context, kind step, first *watched, items []*item) (answered bool) {
	if kind != watching {
		f.loads.sender.send(ctx, kind, items, false)
		return true
	}
	request, abandon := context.WithCancelCause(ctx)
	var checks sync.WaitGroup
	defer checks.Wait()
	defer abandon(nil)
	checks.Go(func() {
		for request.Err() == nil {
			tasks.Pause(request, shortWatch)
			if first.hasNewCaller.Load() {
				abandon(errNewCaller)
			}
		}
	})
	f.loads.sender.send(request, kind, items, false)
	return items[0].err == nil || context.Cause(request) != errNewCaller
}

var errNewCaller = errors.New("a caller has joined")

func (w *watched) prepare(kind step) *item {
	if kind == looking {
		joined := w.hasNewCaller.Swap(false)
		w.isPopular = w.isPopular || joined
	}
	return &item{key: w.key, replaces: w.replaces, token: w.known, since: lowestToken(w.flight.loads.sinceOf(w.call), w.wanted)}
}

// beginWatch returns false if a caller of c has no patience left.
func (l *Loads) beginWatch(c *call) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.isWatching = !c.isImpatient
	return c.isWatching
}

// endWatch returns false if a caller has joined meanwhile who could take an earlier result than the last request has asked for.
func (l *Loads) endWatch(c *call, asked uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if lowestToken(c.since, asked) != asked {
		return false
	}
	c.unlistLocked()
	return true
}

func (f *flight) nextWatch(open []*watched, last step) step {
	hasNewCaller := slices.ContainsFunc(open, func(w *watched) bool { return w.hasNewCaller.Load() })
	switch {
	case hasNewCaller && last != looking:
		return looking
	case len(open) != 1 || open[0].isPopular || f.isNested.Load():
		return polling
	}
	return watching
}

// update takes the answers, and returns the calls that still wait. proof is from before the request, or 0 if the answers may be older.
func (f *flight) update(open []*watched, items []*item, proof uint64) (waiting []*watched) {
	var hidden failures
	for i, w := range open {
		it := items[i]
		switch {
		case f.loads.ctx.Err() != nil:
			f.finish(failure(context.Cause(f.loads.ctx)), w.call)
		case it.err != nil && f.survives(it.err):
			hidden.add(w.key, it.err)
			f.finish(result{isRetry: true, waited: NoPatience}, w.call)
		case it.err != nil:
			f.finish(failure(it.err), w.call)
		case it.answer.Found:
			f.finish(w.resultOf(&it.answer, proof), w.call)
		default:
			waited, ends := w.note(it, proof)
			if ends {
				f.finish(result{isRetry: true, waited: waited}, w.call)
			} else {
				waiting = append(waiting, w)
			}
		}
	}
	hidden.report(f, "waiting for")
	return waiting
}

// resultOf takes the answer for a key with a value or a shared result.
func (w *watched) resultOf(answer *op.Item, proof uint64) result {
	token, data := answer.SharedResult()
	if token == 0 {
		w.proof.Store(max(proof, w.claimed))
		w.flight.loads.sender.cluster.Wrote(w.key) // a near cache may not have heard of the value yet
		return result{Outcome: Outcome{Entry: entryOf(answer), IsForeign: true}, waited: lostLoad}
	}
	if token != w.seen.lease {
		w.proof.Store(0)
	}
	shared := sharedResult(token, data)
	if w.seen.lease == 0 && !shared.isRetry { // it was there at once
		shared.waited = 0
	}
	return shared
}

// note takes the answer for a key without a value, and decides whether the call ends.
func (w *watched) note(it *item, proof uint64) (waited Patience, ends bool) {
	lease := it.answer.Version
	if lease == 0 || w.seen.lease != 0 && lease != w.seen.lease {
		return w.costOfEndedLease(), w.flight.loads.endWatch(w.call, it.since)
	}
	isShort := it.answer.TTL <= shortLeaseTime.Milliseconds()
	if proof != 0 {
		w.noteSighting(&it.answer, proof)
	}
	w.known = it.answer.KnownLease()
	w.isDoubtful = isShort || it.answer.IsOutdatedLease()
	if isShort && w.flight.isNested.Load() { // the holder may wait for a source of this process
		return NoPatience, true
	}
	return 0, w.flight.callers.Load() == 0
}

// costOfEndedLease is for a load that has left neither a value nor a result.
func (w *watched) costOfEndedLease() Patience {
	switch {
	case w.seen.lease == 0:
		return missedLoad
	case w.isDoubtful:
		return lostLoad
	case w.flight.loads.sender.cluster.facts().LastingLoads: // a load that stores nothing says so, so its value is deleted already
		return lostLoad
	}
	return NoPatience
}

func (w *watched) noteSighting(lease *op.Item, proof uint64) {
	w.seen = sighting{lease: lease.Version, proof: proof}
	w.wanted = lowestToken(w.wanted, lease.Version+1)
	if !lease.IsOutdatedLease() {
		w.proof.Store(proof)
		w.wanted = lease.Version
	}
}
