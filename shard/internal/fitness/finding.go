package fitness

import (
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

const (
	// firstHold is how long a first fault outlasts its cause.
	firstHold = time.Minute
	// Each further failure doubles a wait, up to maxFailures. One is forgotten after each forgetAfter without any.
	maxFailures = 7
	forgetAfter = 30 * time.Minute
	// maxWait bounds all waits. It is less than forgetAfter, so that a node which fails whenever it leads keeps its count.
	maxWait = 16 * time.Minute
)

// failures counts the recent failures of a node.
type failures struct {
	count int
	last  time.Time
}

func (f *failures) add(now time.Time) {
	forgotten := int(min(now.Sub(f.last)/forgetAfter, maxFailures))
	f.count = min(max(f.count-forgotten, 0)+1, maxFailures)
	f.last = now
}

// doubled returns a wait that has doubled so many times.
func doubled(first time.Duration, times int) time.Duration { return min(first<<times, maxWait) }

// finding is the fault that one part of a [Watch] has found. Any goroutine may use it.
type finding struct {
	mu       sync.Mutex
	fitness  clusterop.Fitness // without the priority
	episodes failures          // last is when the cause was last seen
}

// raise notes that the cause of a fault is there now.
func (f *finding) raise(fault clusterop.Fault, reason string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fitness.Fault == "" {
		f.episodes.add(time.Now())
	}
	if f.fitness.Fault != fault {
		f.fitness = clusterop.Fitness{Fault: fault, Reason: reason}
	}
	f.fitness.Recovering = false
	f.episodes.last = time.Now()
}

// prolong is raise for a cause that gives no new fault.
func (f *finding) prolong() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fitness.Fault != "" {
		f.episodes.last = time.Now()
	}
}

// relieve notes that the cause is not there now. The fault ends once that has lasted.
func (f *finding) relieve() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fitness.Fault == "" {
		return
	}
	f.fitness.Recovering = true
	if time.Since(f.episodes.last) >= doubled(firstHold, f.episodes.count-1) {
		f.fitness = clusterop.Fitness{}
	}
}

func (f *finding) current() clusterop.Fitness {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fitness
}
