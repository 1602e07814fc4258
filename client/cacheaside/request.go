package cacheaside

import (
	"context"
	"slices"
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

func (r *request) run() []Outcome {
	outcomes := make([]Outcome, len(r.missing))
	open := make([]int, len(r.missing))
	for i := range open {
		open[i] = i
	}
	for len(open) > 0 {
		open = r.attempt(open, outcomes)
	}
	return outcomes
}

// attempt fills the outcomes at the open positions. It returns those that need another call.
func (r *request) attempt(open []int, outcomes []Outcome) (again []int) {
	calls := r.join(open)
	defer r.leave(calls)
	for n, c := range calls {
		i := open[n]
		ended := r.await(c)
		if ended && c.flight.request == r {
			passOnPanic(c.result.Err)
		}
		switch {
		case ended && r.accepts(c, &r.missing[i]):
			outcomes[i] = c.result.Outcome
		case r.ctx.Err() != nil:
			outcomes[i] = Outcome{Err: GaveUp(r.ctx)}
		default:
			r.missing[i].Waited += c.result.waited
			r.avoidsBatches = r.avoidsBatches || c.result.isSourceError && !c.result.isPrivate
			again = append(again, i)
		}
	}
	return again
}

// await prefers a result to the end of the context, since the caller may have waited for other keys until then.
func (r *request) await(c *call) (ended bool) {
	select {
	case <-c.done:
		return true
	case <-r.ctx.Done():
	}
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// accepts reports whether the result of a call is the caller's outcome. An error needs no proof.
func (r *request) accepts(c *call, m *Missing) bool {
	res := &c.result
	switch {
	case res.isRetry:
		return false
	case !res.hasFailed():
		isUnusable := res.IsForeign && res.Version == m.Replaces
		return c.isProvenFor(r.came) && !isUnusable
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
			c.flight.joined.Send()
		} else {
			if own == nil {
				own = newFlight(r)
			}
			c = own.addLocked(m, index)
		}
		c.isImpatient = c.isImpatient || isImpatient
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
