package backup

import (
	"maps"
	"sync"
	"time"
)

// A restore point pauses the writes of all tenants, and a flush costs an upload for each group. So a database that is flushed in a loop gets
// few points, and waits for its share of the uploads. See docs/decisions/0103-archive.md.

const (
	// A node gives the flushes of one database flushPointBurst points, and then one per flushPointPeriod.
	flushPointBurst  = 8
	flushPointPeriod = 10 * time.Second
	// delayPerNote is how long the other flushes wait for each group. The Redis front sends one at a time for a database.
	delayPerNote = 10 * time.Millisecond
	// maxFlushDelay is less than a node waits before it repeats a request.
	maxFlushDelay = 50 * time.Millisecond
)

// flushPoints is a token bucket for each command, such as FLUSHDB 5. Any goroutine may use it.
type flushPoints struct {
	mu   sync.Mutex
	full map[string]time.Time // when a bucket is full again
}

// take reports whether a flush gets a restore point.
func (p *flushPoints) take(command string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(p.full, func(_ string, full time.Time) bool { return full.Before(now) })
	debt := max(p.full[command].Sub(now), 0) + flushPointPeriod
	if debt > flushPointBurst*flushPointPeriod {
		return false
	}
	p.full[command] = now.Add(debt)
	return true
}
