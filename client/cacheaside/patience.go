package cacheaside

// A caller waits for two loads at most. The first may be too old for it. The second is younger than the caller, so its result serves: it runs
// in this process, or its holder shares it (share.go). Only if that one fails may there be a third.

// Patience counts the loads for which a caller has waited in vain. At [NoPatience], it no longer waits for other processes, and loads without
// a lease if one of them has it. Otherwise processes would take turns at a row that is never stored.
type Patience int

const (
	// missedLoad had ended before the caller could wait for it. It counts a little, so that the retries have a bound.
	missedLoad Patience = 1
	// lostLoad was outdated, or its process has died. The next one will share its result.
	lostLoad Patience = 8
	// NoPatience is the cost of a load that has ended without a usable value: the row is missing, the source fails, or the cache is full.
	NoPatience = 2 * lostLoad
)

// noteWait takes what a caller has learned from a call that has ended. A load does not count twice, nor if the caller has met only its end.
func (m *Missing) noteWait(c *call, came Arrival) {
	if c.seen.lease == 0 {
		m.Waited += c.result.waited
		return
	}
	cameBefore := uint64(came) < c.seen.proof
	isNewLoad := c.seen.lease >= m.since && c.seen.lease != m.counted && cameBefore
	if isNewLoad || c.result.waited == NoPatience {
		m.Waited += c.result.waited
		m.counted = c.seen.lease
	}
	if cameBefore {
		m.since = lowestToken(m.since, c.seen.lease+1)
	}
}

// refuse keeps the next call from asking for the same shared result again.
func (m *Missing) refuse(sharedBy uint64) {
	if m.since != 0 {
		m.since = max(m.since, sharedBy+1)
	}
}

// sinceOf returns the lowest token whose result a caller of c could take without further proof, or 0.
func (l *Loads) sinceOf(c *call) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return c.since
}

// lowestToken leaves out 0.
func lowestToken(a, b uint64) uint64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
