package clustertime

import (
	"cmp"
	"slices"
	"time"
)

// This file has the rules by which clocks are compared. It uses no clock and no network.

const (
	// Tolerance is how far apart clocks may be that agree. A larger change of the system clocks is a step.
	Tolerance = 2 * time.Second
	// roughTolerance replaces it if a start would otherwise have to ignore all clocks.
	roughTolerance = time.Minute
	// leastError is the error of a reading beyond the time on the network.
	leastError = 5 * time.Millisecond
)

// Reading is a node's answer to the question for its times. They count from the Unix epoch.
type Reading struct {
	Settled bool          `codec:"settled"` // the node has the cluster time
	Cluster time.Duration `codec:"cluster"` // unless it is settled, only a lower bound, or 0
	System  time.Duration `codec:"system"`
	Offset  time.Duration `codec:"offset"` // in its cluster map
	Epoch   uint64        `codec:"epoch"`  // of that map
}

// sample is a reading whose times are counted back to this node's start, so that all samples are of one instant.
type sample struct {
	Reading
	margin time.Duration // of error
}

// span is a time with its error.
type span struct{ earliest, latest time.Duration }

func around(t, margin time.Duration) span { return span{t - margin, t + margin} }

func (s span) middle() time.Duration { return s.earliest + (s.latest-s.earliest)/2 }

// from returns the shortest way from t into the span.
func (s span) from(t time.Duration) time.Duration { return min(max(t, s.earliest), s.latest) - t }

// preferring returns t if the span has it, since NTP is more precise than one round trip. Otherwise it returns the middle.
func (s span) preferring(t time.Duration) time.Duration {
	if s.from(t) == 0 {
		return t
	}
	return s.middle()
}

// agreement returns the span that a quorum of clocks supports: a quorum is not before its start, and a quorum is not after its end.
// It returns false unless a quorum lies within the tolerance. The quorum must be over half of the clocks.
func agreement(clocks []span, quorum int, tolerance time.Duration) (agreed span, found bool) {
	var earliest, latest []time.Duration
	for _, first := range clocks {
		earliest = append(earliest, first.earliest)
		latest = append(latest, first.latest)
		near := 0
		for _, other := range clocks {
			if other.latest >= first.latest && other.earliest <= first.latest+tolerance {
				near++
			}
		}
		found = found || near >= quorum
	}
	if !found {
		return span{}, false
	}
	slices.Sort(earliest)
	slices.Sort(latest)
	return span{earliest[len(clocks)-quorum], latest[quorum-1]}, true
}

// poll has the samples of one round.
type poll struct {
	own     sample
	samples []sample // with own, if this node was among those asked
	quorum  int
}

func majorityOf(nodes int) int { return nodes/2 + 1 }

func (p poll) systemClocks() (clocks []span) {
	for _, s := range p.samples {
		clocks = append(clocks, around(s.System, s.margin))
	}
	return clocks
}

func (p poll) settledClocks() (clocks []span) {
	for _, s := range p.samples {
		if s.Settled {
			clocks = append(clocks, around(s.Cluster, s.margin))
		}
	}
	return clocks
}

// hasTwoRunningNodes reports whether [poll.runningTime] has a choice.
func (p poll) hasTwoRunningNodes() bool { return len(p.settledClocks()) > 1 }

// agrees reports whether a quorum agrees on a cluster time.
func (p poll) agrees() bool {
	_, found := p.agreedStart(Tolerance)
	return found
}

// confirmsRunningTime reports whether a running node has answered, and a quorum agrees.
func (p poll) confirmsRunningTime() bool { return len(p.settledClocks()) > 0 && p.agrees() }

// hasNewerMap reports whether another node has a newer map. Then the nodes that were asked may not be the voters any more.
func (p poll) hasNewerMap() bool {
	return slices.ContainsFunc(p.samples, func(s sample) bool { return s.Epoch > p.own.Epoch })
}

// offset returns that of the newest map.
func (p poll) offset() time.Duration {
	newest := p.own
	for _, s := range p.samples {
		if s.Epoch > newest.Epoch {
			newest = s
		}
	}
	return newest.Offset
}

// saved returns the latest time that a starting node has stored. It is not above 0 if there is none.
func (p poll) saved() time.Duration {
	latest := p.own.Cluster
	for _, s := range p.samples {
		if !s.Settled {
			latest = max(latest, s.Cluster)
		}
	}
	return latest
}

// agreedStart returns the cluster time if a quorum agrees on one. Starting nodes vote by their system clocks.
func (p poll) agreedStart(tolerance time.Duration) (start time.Duration, found bool) {
	votes := p.settledClocks()
	for _, s := range p.samples {
		if !s.Settled {
			votes = append(votes, around(s.System-p.offset(), s.margin))
		}
	}
	agreed, found := agreement(votes, p.quorum, tolerance)
	if !found {
		return 0, false
	}
	if running, known := p.runningTime(); known {
		return running, true
	}
	earliest := span{agreed.earliest, min(agreed.latest, agreed.earliest+2*p.widestMargin())}
	return max(earliest.preferring(p.own.System-p.offset()), p.saved()), true
}

func (p poll) widestMargin() (widest time.Duration) {
	for _, s := range p.samples {
		widest = max(widest, s.margin)
	}
	return widest
}

// runningTime returns the cluster time of the settled nodes. Of two it takes the earlier one, which expires nothing.
func (p poll) runningTime() (start time.Duration, found bool) {
	clocks := p.settledClocks()
	if len(clocks) == 0 {
		return 0, false
	}
	return lowerMedian(clocks).preferring(p.own.System - p.offset()), true
}

// forcedStart returns a cluster time whatever the nodes have answered. The clocks of a minority count only if no time was saved.
func (p poll) forcedStart(offsetLost bool) time.Duration {
	if start, found := p.runningTime(); found {
		return start
	}
	if start, found := p.agreedStart(roughTolerance); found && !offsetLost {
		return start
	}
	if p.saved() > 0 {
		return p.saved()
	}
	return lowerMedian(p.systemClocks()).middle() - p.offset()
}

func lowerMedian(clocks []span) span {
	slices.SortFunc(clocks, func(a, b span) int { return cmp.Compare(a.middle(), b.middle()) })
	return clocks[(len(clocks)-1)/2]
}

// correction returns what a settled node must add to its cluster time. From Tolerance on, it cannot do so gradually.
func (p poll) correction() time.Duration {
	var toOthers time.Duration
	if others, found := agreement(p.settledClocks(), p.quorum, Tolerance); found {
		toOthers = others.from(p.own.Cluster)
	}
	system, found := agreement(p.systemClocks(), p.quorum, Tolerance)
	toSystem := system.from(p.own.Cluster + p.offset())
	if found && toOthers.Abs() < Tolerance && toSystem.Abs() < Tolerance {
		return toSystem
	}
	return toOthers
}
