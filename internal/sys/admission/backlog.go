// Package admission keeps the throughput of an overloaded service, by bounding its work in progress.
//
// Further work waits in arrival order, without using the processor. That wait is estimated, so that work can be refused before anything is
// spent on it. All types are safe for concurrent use.
package admission

import (
	"sync"
	"time"
)

// Backlog estimates the wait in a queue from the rate at which work leaves it.
type Backlog struct {
	// Window is the weight that one measurement of the rate covers. It must span several commits.
	Window int

	mu       sync.Mutex
	waiting  int              // total weight
	begun    time.Time        // of the window
	admitted int              // in the window
	perUnit  [2]time.Duration // in the last two windows. The faster one counts, since the other may include an election
}

// Add notes work that begins to wait.
func (b *Backlog) Add(weight int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == 0 { // an earlier rate may be that of other work
		b.begun, b.admitted, b.perUnit = time.Now(), 0, [2]time.Duration{}
	}
	b.waiting += weight
}

// Remove notes work that was admitted, or has given up.
func (b *Backlog) Remove(weight int, admitted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting -= weight; !admitted {
		return
	}
	if b.admitted += weight; b.admitted >= b.Window {
		b.perUnit = [2]time.Duration{b.perUnit[1], time.Since(b.begun) / time.Duration(b.admitted)}
		b.begun, b.admitted = time.Now(), 0
	}
}

// ExpectedWait returns how long further work would wait. It is 0 until the rate is known.
func (b *Backlog) ExpectedWait() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return min(b.perUnit[0], b.perUnit[1]) * time.Duration(b.waiting)
}
