package fitness

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// This file finds out whether a node's disk is far slower than those of its neighbours.
//
//  1. A sample is the mean time of the writes of one period.
//  2. A slow sample counts only if a probe of the disk is slow too, and if the process gets the CPU.
//  3. After slow samples for slowFor, the node compares itself with its neighbours. It lags if a majority is much faster.
//  4. It stops lagging some time after the last such streak, see finding.go. Probes stand in for writes, so an idle node recovers too.
//
// A fast disk costs neither probes nor calls.

const (
	samplePeriod = 300 * time.Millisecond
	// slowSample is the least time of a slow sample. A snapshot competes with the log, so the limit is higher then.
	slowSample         = 40 * time.Millisecond
	slowDuringSnapshot = 150 * time.Millisecond
	// A streak needs slowSamples samples, and must last for slowFor.
	slowSamples = 3
	slowFor     = 2 * time.Second
	// lagFactor is how many times faster the neighbours must be.
	lagFactor = 5
	// sampleLife is how long a sample or a comparison says something about the present.
	sampleLife = 10 * time.Second
	// compareTimeout is how long a comparison waits for a silent neighbour.
	compareTimeout = 300 * time.Millisecond
)

// DiskConfig has what the comparison of disks needs.
type DiskConfig struct {
	Writes       func() (count int64, took time.Duration) // since the start
	Probe        func() error                             // syncs a small write
	Stalling     func() bool                              // the disk is slow by any standard, see storage.Dir.Slow
	Snapshotting func() bool
	Neighbours   func(context.Context) []clusterop.NodeStatus // asks the other nodes
}

// diskWatch judges the disk of a node. One goroutine calls check, and any may call the other methods.
type diskWatch struct {
	DiskConfig
	finding    finding
	recent     atomic.Pointer[diskSample] // a moving average
	sharedSlow atomic.Pointer[time.Time]  // when the neighbours were last found to be slow too

	// check owns these.
	writes    int64
	took      time.Duration
	streak    []diskSample  // slow samples in a row
	fastAgain time.Duration // while it lags, a sample below this is fast
}

type diskSample struct {
	at   time.Time
	took time.Duration
}

func (w *diskWatch) lags() bool { return w.finding.current().Fault != "" }

func (w *diskWatch) slow() bool { return w.lags() || w.Stalling() }

// fitness has no fault if the other disks are as slow.
func (w *diskWatch) fitness() clusterop.Fitness {
	compared := w.sharedSlow.Load()
	switch {
	case compared != nil && time.Since(*compared) < sampleLife:
		return clusterop.Fitness{}
	case !w.lags() && w.Stalling():
		return clusterop.Fitness{Fault: clusterop.SlowDisk, Reason: "each write to its disk takes over half a second"}
	}
	return w.finding.current()
}

// writeTime returns how long recent writes took, at least 1 µs. It is 0 if there were none.
func (w *diskWatch) writeTime() time.Duration {
	recent := w.recent.Load()
	if recent == nil || time.Since(recent.at) > sampleLife {
		return 0
	}
	return max(recent.took, time.Microsecond)
}

// check takes one sample. cpuWait is how long the goroutine had to wait for the CPU. Writes wait as long, several times each.
func (w *diskWatch) check(ctx context.Context, cpuWait time.Duration) {
	began := time.Now()
	lateness := startTimer(samplePeriod)
	took, ok := w.sample()
	cpuWait += lateness()
	if !ok {
		return
	}
	if took-2*cpuWait < w.limit() {
		w.streak = nil
		w.finding.relieve()
		return
	}
	w.streak = append(w.streak, diskSample{began, took})
	if len(w.streak) < slowSamples || time.Since(w.streak[0].at) < slowFor {
		return
	}
	for _, s := range w.streak {
		took = min(took, s.took)
	}
	w.streak = nil
	w.compare(ctx, took)
}

// startTimer returns a function that stops the timer, and says how late it was. That shows a pause of the process during a probe.
func startTimer(after time.Duration) (lateness func() time.Duration) {
	due := time.Now().Add(after)
	fired := make(chan time.Duration, 1)
	timer := time.AfterFunc(after, func() { fired <- time.Since(due) })
	return func() time.Duration {
		stopped := timer.Stop()
		if stopped {
			return max(time.Since(due), 0)
		}
		return <-fired
	}
}

// sample returns false if the disk is idle, and not under suspicion.
func (w *diskWatch) sample() (took time.Duration, ok bool) {
	mean, written := w.meanWrite()
	if written {
		w.publish(mean)
		if mean < w.limit() {
			return mean, true
		}
	} else if len(w.streak) == 0 && !w.lags() {
		return 0, false
	}
	began := time.Now()
	_ = w.Probe() // a disk that fails is found by its writes
	return time.Since(began), true
}

// meanWrite returns the mean time of the writes that have ended since the last call.
func (w *diskWatch) meanWrite() (mean time.Duration, written bool) {
	writes, took := w.Writes()
	if writes == w.writes {
		return 0, false
	}
	mean = (took - w.took) / time.Duration(writes-w.writes)
	w.writes = writes
	w.took = took
	return mean, true
}

func (w *diskWatch) publish(mean time.Duration) {
	if before := w.writeTime(); before > 0 {
		mean = (mean + before) / 2
	}
	w.recent.Store(&diskSample{time.Now(), mean})
}

// limit returns the time from which a sample is slow.
func (w *diskWatch) limit() time.Duration {
	switch {
	case w.lags():
		return w.fastAgain
	case w.Snapshotting():
		return slowDuringSnapshot
	}
	return slowSample
}

// compare judges a streak whose fastest sample took own.
func (w *diskWatch) compare(ctx context.Context, own time.Duration) {
	usual, known := w.majorityTime(ctx)
	if known {
		w.fastAgain = max(slowSample, lagFactor*usual) / 2 // half, so that a disk near the limit does not flap
	}
	w.finding.prolong()
	switch {
	case !known:
	case own < lagFactor*usual:
		w.sharedSlow.Store(new(time.Now()))
	default:
		w.sharedSlow.Store(nil)
		w.finding.raise(clusterop.SlowDisk, "a sync of its disk takes "+milliseconds(own)+", and "+milliseconds(usual)+" at other nodes")
	}
}

// majorityTime returns how fast a majority writes without this node. Nodes without recent writes do not count.
func (w *diskWatch) majorityTime(ctx context.Context) (_ time.Duration, known bool) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	var times []time.Duration
	for _, status := range w.Neighbours(ctx) {
		if status.DiskWrite > 0 {
			times = append(times, time.Duration(status.DiskWrite)*time.Microsecond)
		}
	}
	majority := (len(times)+1)/2 + 1
	if len(times) < majority {
		return 0, false
	}
	slices.Sort(times)
	return times[majority-1], true
}
