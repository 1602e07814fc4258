package consensus

import (
	"maps"
	"sync"
	"time"
)

const (
	// lateAppends is how many appends in a row must be late. One is enough if it takes longer than a lease lasts.
	lateAppends = 3
	// lagMemory is how long a follower lags after the last write. A lease of a group that nobody writes delays nobody.
	lagMemory = time.Minute
)

// laggards are the followers that store entries much later than another one. With a lease, such a follower would delay the next write
// until it has lost the lease again. So it gets none until it has stored an entry in time.
type laggards struct {
	mu     sync.Mutex
	byNode map[string]*appendTimes
	probed time.Time
}

// appendTimes describe the last appends to a follower.
type appendTimes struct {
	ended   time.Time
	took    time.Duration
	late    int       // in a row
	probing bool      // the next one is a probe
	written time.Time // when the last one ended that was no probe
}

// outdated reports whether the times decide nothing any more. Their node may have left the group.
func (t *appendTimes) outdated() bool {
	age := time.Since(t.ended)
	return age > lagMemory || t.late == 0 && age > slowTime
}

// noteAppend notes that a follower has just stored entries.
func (l *laggards) noteAppend(node string, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := l.timesLocked(node)
	own.ended = time.Now()
	own.took = own.ended.Sub(sent)
	if !own.probing {
		own.written = own.ended
	}
	own.probing = false
	switch {
	case !l.isLateLocked(sent, own.took):
		own.late = 0
	case own.took > leaseTime:
		own.late = lateAppends
	default:
		own.late++
	}
}

func (l *laggards) timesLocked(node string) *appendTimes {
	if l.byNode == nil {
		l.byNode = map[string]*appendTimes{}
	}
	if l.byNode[node] == nil {
		maps.DeleteFunc(l.byNode, func(_ string, times *appendTimes) bool { return times.outdated() })
		l.byNode[node] = new(appendTimes)
	}
	return l.byNode[node]
}

func (l *laggards) isLateLocked(sent time.Time, took time.Duration) bool {
	if took <= recallAfter {
		return false
	}
	for _, other := range l.byNode {
		recent := sent.Sub(other.ended) < slowTime+took
		if recent && took > 2*other.took+recallAfter {
			return true
		}
	}
	return false
}

// check reports whether a node lags. If probe is true, the caller should append an entry, since the node may have recovered.
func (l *laggards) check(node string) (lags, probe bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := l.byNode[node]
	if own == nil || own.late < lateAppends || time.Since(own.written) > lagMemory {
		return false, false
	}
	if time.Since(l.probed) < slowTime || time.Since(own.ended) < slowTime {
		return true, false
	}
	l.probed = time.Now()
	for _, times := range l.byNode {
		times.probing = true
	}
	return true, true
}
