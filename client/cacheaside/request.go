package cacheaside

import (
	"context"
	"slices"
	"time"
)

// request is one caller of [Loads]. Only that caller changes it.
type request struct {
	loads   *Loads
	ctx     context.Context
	came    Arrival
	missing []Missing
	source  Source
	frame   *frame // the source that is the caller, or nil

	// avoidsBatches says that the batch of another caller has failed one of its keys.
	avoidsBatches bool
	// coveredFlights caches hasAllKeysOf.
	coveredFlights map[*flight]bool
}

// pending is a call that the caller waits for, and the position of its key.
type pending struct {
	*call
	position int
}

func callsOf(waiting []pending) []*call {
	calls := make([]*call, len(waiting))
	for i, p := range waiting {
		calls[i] = p.call
	}
	return calls
}

// run retries a key without waiting for the calls of the others. Otherwise the loads of different keys would add up.
func (r *request) run() []Outcome {
	outcomes := make([]Outcome, len(r.missing))
	open := make([]int, len(r.missing))
	for i := range open {
		open[i] = i
	}
	var waiting []pending
	defer func() { r.leave(callsOf(waiting)) }() // after a panic
	for len(open)+len(waiting) > 0 {
		for n, c := range r.join(open) {
			waiting = append(waiting, pending{c, open[n]})
		}
		r.await(waiting)
		waiting, open = r.collect(waiting, outcomes)
	}
	return outcomes
}

// await returns when all calls or the context have ended. With several calls, it takes at most shortWatch.
func (r *request) await(waiting []pending) {
	var tick <-chan time.Time
	if len(waiting) > 1 {
		tick = time.After(shortWatch)
	}
	for _, p := range waiting {
		select {
		case <-p.done:
		case <-tick:
			return
		case <-r.ctx.Done():
			return
		}
	}
}

// collect fills the outcomes of the calls that have ended, or all if the context has. It also returns the positions that need another call.
func (r *request) collect(waiting []pending, outcomes []Outcome) (rest []pending, again []int) {
	var left []*call
	gaveUp := r.ctx.Err() != nil
	for _, p := range waiting {
		ended := p.hasEnded()
		if !ended && !gaveUp {
			rest = append(rest, p)
			continue
		}
		if ended && p.flight.request == r {
			passOnPanic(p.result.Err)
		}
		left = append(left, p.call)
		m := &r.missing[p.position]
		if ended {
			m.noteWait(p.call, r.came)
		}
		switch {
		case ended && r.accepts(p.call, m):
			outcomes[p.position] = p.result.Outcome
		case gaveUp:
			outcomes[p.position] = Outcome{Err: GaveUp(r.ctx)}
		default:
			r.avoidsBatches = r.avoidsBatches || p.result.isSourceError && !p.result.isPrivate
			m.refuse(p.result.sharedBy)
			again = append(again, p.position)
		}
	}
	r.leave(left)
	return rest, again
}

// accepts reports whether the result of a call is the caller's outcome. An error needs no proof.
func (r *request) accepts(c *call, m *Missing) bool {
	res := &c.result
	switch {
	case res.isRetry:
		return false
	case !res.hasFailed():
		isUnusable := res.IsForeign && res.Version != 0 && res.Version == m.Replaces
		isYounger := m.since != 0 && res.sharedBy >= m.since
		return (c.isProvenFor(r.came) || isYounger) && !isUnusable
	case c.flight.request == r:
		return true
	case res.isPrivate:
		return false
	}
	return !res.isSourceError || r.hasAllKeysOf(c.flight)
}

// hasAllKeysOf reports whether the caller's own source would meet any error that the flight's does.
func (r *request) hasAllKeysOf(f *flight) bool {
	if len(f.calls) == 1 {
		return true
	}
	hasAll, known := r.coveredFlights[f]
	if !known {
		if r.coveredFlights == nil {
			r.coveredFlights = map[*flight]bool{}
		}
		hasAll = containsAll(r.missing, keysOf(f.calls))
		r.coveredFlights[f] = hasAll
	}
	return hasAll
}

func containsAll(missing []Missing, keys []string) bool {
	has := make(map[string]bool, len(missing))
	for _, m := range missing {
		has[m.Key] = true
	}
	return !slices.ContainsFunc(keys, func(key string) bool { return !has[key] })
}

// join returns a call for each open position.
func (r *request) join(open []int) []*call {
	if len(open) == 0 {
		return nil
	}
	calls := r.joinShared(open)
	deadlocked := r.frame.beginWait(calls)
	if len(deadlocked) == 0 {
		return calls
	}
	l := r.loads
	own := newFlight(r)
	var left, added []*call
	l.mu.Lock()
	for _, n := range deadlocked {
		left = append(left, calls[n])
		calls[n] = own.addLocked(Missing{Key: calls[n].key, Unleased: true}, nil)
		added = append(added, calls[n])
	}
	l.mu.Unlock()
	r.leave(left)
	own.callers.Add(int64(len(added)))
	r.frame.beginWait(added)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.startLocked(own)
	return calls
}

// joinShared starts a flight for the keys that have no call. An impatient caller also replaces a call that watches.
func (r *request) joinShared(open []int) []*call {
	l := r.loads
	calls := make([]*call, len(open))
	var own *flight
	l.mu.Lock()
	defer l.mu.Unlock()
	for n, i := range open {
		m := r.missing[i]
		index, mayLease := r.indexForLocked(m.Key)
		m.Unleased = m.Unleased || !mayLease
		c := index[m.Key]
		isImpatient := m.Waited >= NoPatience
		if c != nil && !(isImpatient && c.isWatching) {
			c.hasNewCaller.Store(true)
			c.flight.joined.Send()
		} else {
			if own == nil {
				own = newFlight(r)
			}
			c = own.addLocked(m, index)
		}
		c.isImpatient = c.isImpatient || isImpatient
		c.since = lowestToken(c.since, m.since)
		c.flight.callers.Add(1)
		calls[n] = c
	}
	if own != nil {
		l.startLocked(own)
	}
	return calls
}

// indexForLocked returns where the caller may find or add the call of a key. After another caller's batch has failed it, it joins no second
// batch with other keys. With nil, it shares its call with nobody.
func (r *request) indexForLocked(key string) (index map[string]*call, mayLease bool) {
	for i, index := range []map[string]*call{r.loads.calls, r.loads.retries} {
		c := index[key]
		if c == nil || !r.avoidsBatches || r.hasAllKeysOf(c.flight) {
			return index, i == 0
		}
	}
	return nil, false
}

func (r *request) leave(calls []*call) {
	r.frame.endWait(calls)
	for _, c := range calls {
		left := c.flight.callers.Add(-1)
		if left == 0 {
			c.flight.changed.Send()
		}
	}
}
