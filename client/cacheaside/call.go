package cacheaside

import (
	"sync/atomic"
)

// call is one key of a flight. Any number of callers wait for it.
type call struct {
	key      string
	replaces uint64
	unleased bool
	flight   *flight
	index    map[string]*call // in which later callers find it, or nil. The mutex of the loads guards its contents

	// proof is the latest moment at which the coming result was not outdated.
	proof atomic.Uint64
	// isBlocked says that it waits for another process or for the limit. Then nobody here can tell whether that ever ends.
	isBlocked atomic.Bool
	// hasNewCaller says that one has joined since the last sighting of a watch.
	hasNewCaller atomic.Bool
	source       atomic.Pointer[frame] // once that has started

	// The mutex of the loads guards these.
	isImpatient bool   // a caller waits for no other process any more
	isWatching  bool   // it will never load
	since       uint64 // the lowest Missing.since of its callers, or 0

	done   chan struct{}
	result result // set before done is closed

	// Only the flight uses these.
	token       uint64 // of its lease, or 0
	isContested bool   // the load before it was lost or has shared its result, so callers of other processes may wait for their second load
	isOutdated  bool   // its store has found that
	seen        sighting
}

// sighting is the last request that has found the lease which a call holds or watches. Each later lease is younger than the callers who
// came before that request.
type sighting struct {
	lease uint64 // 0 if there was none
	proof uint64
}

// result is how a call ends.
type result struct {
	Outcome
	// isRetry says that there is no outcome. The callers try again.
	isRetry bool
	// waited is the patience that the call has cost a caller who tries again.
	waited Patience
	// sharedBy is the token of the lease whose holder has shared the outcome, or 0.
	sharedBy uint64
	// isSourceError says that the source has failed for all its keys. With isRetry, it is that of another process.
	isSourceError bool
	// isPrivate says that Err comes from the context of the caller who gave the source.
	isPrivate bool
}

// unlistLocked keeps later callers from joining.
func (c *call) unlistLocked() {
	if c.index[c.key] == c {
		delete(c.index, c.key)
	}
}

func (c *call) hasEnded() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

func (c *call) isProvenFor(came Arrival) bool { return uint64(came) < c.proof.Load() }

func keysOf(calls []*call) []string {
	keys := make([]string, len(calls))
	for i, c := range calls {
		keys[i] = c.key
	}
	return keys
}

func itemsOf(calls []*call) []*item {
	items := make([]*item, len(calls))
	for i, c := range calls {
		items[i] = &item{key: c.key, replaces: c.replaces, token: c.token}
	}
	return items
}

func withLease(calls []*call) (leased []*call) {
	for _, c := range calls {
		if c.token != 0 {
			leased = append(leased, c)
		}
	}
	return leased
}
