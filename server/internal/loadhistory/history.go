// Package loadhistory keeps the last hour of a cluster's load, for the charts of the dashboard. It derives rates from the counters
// that nodes report in their status. See docs/decisions/0026-one-diagnosis.md.
//
// Invariants:
//
//   - Samples stay in order when the clock is set back, and a node that restarts causes no spike.
package loadhistory

import (
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// Step is the shortest time between two samples.
const Step = 5 * time.Second

const (
	maxSamples = int(time.Hour / Step)
	// nodesPerStep is how many nodes a history that nobody reads may ask in each step, on average.
	nodesPerStep = 5
	// watchedSteps is for how many steps after a read each one gets a sample.
	watchedSteps = 12
)

// History is safe for concurrent use. The zero value is empty.
type History struct {
	mu      sync.Mutex
	last    reading
	samples []Sample // the oldest first
	skipped int      // steps since the last sample
	watched int      // steps that remain of watchedSteps
}

// Advance begins a step, and reports whether it needs a sample of a cluster with so many nodes.
func (h *History) Advance(nodes int) (due bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.skipped++
	due = h.watched > 0 || h.skipped*nodesPerStep >= nodes || h.last.at.IsZero()
	h.watched = max(h.watched-1, 0)
	if due {
		h.skipped = 0
	}
	return due
}

// Record adds the sample for the time since the last call. capacity is the cluster's limit in bytes.
func (h *History) Record(now time.Time, capacity int64, nodes []clusterop.NodeStatus) {
	next := newReading(now, nodes)
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.last
	h.last = next
	// Samples stay in order when the clock is set back.
	h.samples = slices.DeleteFunc(h.samples, func(s Sample) bool { return s.Time >= now.UnixMilli() })
	if before.at.IsZero() || !now.After(before.at) {
		return
	}
	sample := next.since(before)
	sample.Capacity = capacity
	if len(h.samples) == maxSamples {
		h.samples = slices.Delete(h.samples, 0, 1)
	}
	h.samples = append(h.samples, sample)
}

// After returns the samples after a time in ms since the Unix epoch, the oldest first. The result is never nil.
func (h *History) After(ms int64) []Sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watched = watchedSteps
	first := len(h.samples)
	for first > 0 && h.samples[first-1].Time > ms {
		first--
	}
	return append([]Sample{}, h.samples[first:]...)
}
