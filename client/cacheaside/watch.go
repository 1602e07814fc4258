package cacheaside

import (
	"context"
	"time"
)

// Patience counts the loads for which a caller has waited in vain. At [NoPatience], it no longer waits for other processes, and loads without
// a lease if one of them has it. Otherwise processes would take turns at a row that is never stored.
type Patience int

const (
	// lostLoad was outdated, or its process has died. The next one will probably store its row.
	lostLoad Patience = 1
	// NoPatience is the cost of a load that has ended without a usable value: the row is missing, the source fails, or the cache is full.
	NoPatience Patience = 2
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
	lease      uint64 // the token, or 0 before the first answer
	known      uint64 // as in op.WatchLoads
	isDoubtful bool   // the lease is outdated or short, so it will probably end without a value
}

// watch ends the calls as the loads of other processes end. proof is from before the claim, which has found their leases.
func (f *flight) watch(calls []*call, proof uint64) {
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	defer context.AfterFunc(f.loads.ctx, cancel)()
	setBlocked(calls, true)
	open := make([]*watched, len(calls))
	for i, c := range calls {
		open[i] = &watched{call: c}
	}
	for kind := looking; len(open) > 0; kind = f.nextWatch(open) {
		items := make([]*item, len(open))
		for i, w := range open {
			items[i] = &item{key: w.key, replaces: w.replaces, token: w.known}
		}
		f.loads.sender.send(ctx, kind, items, false)
		open = f.update(open, items, proof)
	}
}

// beginWatch returns false if a caller of c has no patience left.
func (l *Loads) beginWatch(c *call) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.isWatching = !c.isImpatient
	return c.isWatching
}

func (f *flight) nextWatch(open []*watched) step {
	if len(open) > 1 || f.isNested.Load() {
		return polling
	}
	return watching
}

// update takes the answers, and returns the calls that still wait.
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
			w.proof.Store(proof)
			f.loads.sender.cluster.Wrote(w.key) // a near cache may not have heard of the value yet
			f.finish(result{Outcome: Outcome{Entry: entryOf(&it.answer), IsForeign: true}, waited: lostLoad}, w.call)
		default:
			waited, ends := w.note(it)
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

// note takes the answer for a key without a value, and decides whether the call ends.
func (w *watched) note(it *item) (waited Patience, ends bool) {
	lease := it.answer.Version
	if lease == 0 || w.lease != 0 && lease != w.lease {
		if w.lease == 0 || w.isDoubtful {
			return lostLoad, true
		}
		return NoPatience, true
	}
	isShort := it.answer.TTL <= shortLeaseTime.Milliseconds()
	w.lease = lease
	w.known = it.answer.KnownLease()
	w.isDoubtful = isShort || it.answer.IsOutdatedLease()
	if isShort && w.flight.isNested.Load() { // the holder may wait for a source of this process
		return NoPatience, true
	}
	return 0, w.flight.callers.Load() == 0
}
