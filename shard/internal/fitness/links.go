package fitness

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// This file finds out whether a node's links are far worse than those of another voter.
//
//  1. The node takes its median group, by the cost of a commit. Usually that cost is low, and nothing more happens.
//  2. It asks the group's other voters for their figures.
//  3. If one looks clearly better, both test their links. An idle link shows neither its loss nor its width.
//  4. The node has a fault if the other one is clearly better twice, confirmAfter apart.

const (
	confirmAfter = 3500 * time.Millisecond
	// After a comparison in vain, the next one waits for firstPause. Tests in vain double that, up to maxPause.
	firstPause = 2 * time.Second
	maxPause   = time.Minute
	// steadyPause follows if no voter looks better, unless the cost rises by a quarter. Otherwise distant nodes would keep asking each other.
	steadyPause = 8 * time.Second
	// reviewPeriod is the time between two comparisons while the fault lasts.
	reviewPeriod = 15 * time.Second
	// A test sends the traffic of half a second, within these bounds.
	leastTestBytes = 1 << 20
	mostTestBytes  = 64 << 20
	// testTimeout bounds a test. askTimeout also leaves time for a full link.
	testTimeout = 2 * time.Second
	askTimeout  = 2 * testTimeout
	// trafficChecks is over how many checks the traffic counts.
	trafficChecks = 4
)

// Question asks a voter for its [Measurement] in a group.
type Question struct {
	Group uint64 `codec:"group"`
	Test  int64  `codec:"test,omitempty"` // bytes to send on each link first
}

// Network is the node's links. See peer.Network.
type Network interface {
	Link(node string) clusterop.Link
	Test(ctx context.Context, node string, bytes int64) (throughput int64)
}

// LinkConfig has what the comparison of links needs.
type LinkConfig struct {
	Network Network
	// Traffic returns how many bytes the node has sent and received, also with clients.
	Traffic func() (sent, received int64)
	// Ask calls [Watch.Measure] of another node.
	Ask func(ctx context.Context, node string, q Question) (Measurement, error)
}

// linkWatch judges the links of a node.
type linkWatch struct {
	LinkConfig
	self    string
	cluster func() *placement.Map
	mayLead func(node string) bool
	finding finding
	testing sync.Mutex // one test at a time

	// check owns these.
	traffic     []trafficSample // the oldest first
	beatenSince time.Time       // the first comparison in a row that found a better voter, or zero
	next        time.Time       // of the next comparison, at the earliest
	steadyUntil time.Time
	steadyCost  time.Duration // when steadyPause began
	lastTest    time.Time
	pause       time.Duration // after the next test in vain
}

type trafficSample struct {
	at             time.Time
	sent, received int64
}

// check is called about once a second.
func (w *linkWatch) check(ctx context.Context) {
	traffic := w.sampleTraffic()
	group, own := w.medianGroup()
	lossy := w.finding.current().Has(clusterop.PacketLoss) // only a test shows its end
	if !own.isSuspect() && !lossy {
		w.beatenSince = time.Time{}
		w.finding.relieve()
		return
	}
	began := time.Now()
	isSteady := began.Before(w.steadyUntil) && own.cost(asMeasured) < w.steadyCost+w.steadyCost/4
	if began.Before(w.next) || isSteady {
		return
	}
	w.steadyUntil = time.Time{}
	w.next = began.Add(firstPause)
	fault, reason := w.compare(ctx, group, own, traffic, lossy)
	switch {
	case fault == "":
		w.beatenSince = time.Time{}
		w.finding.relieve()
	case w.beatenSince.IsZero() && w.finding.current().Fault == "":
		w.beatenSince = began
		w.next = began.Add(confirmAfter)
	default:
		w.finding.raise(fault, reason)
		w.next = began.Add(reviewPeriod)
	}
}

// sampleTraffic returns the bytes a second in the busier direction.
func (w *linkWatch) sampleTraffic() int64 {
	now := trafficSample{at: time.Now()}
	now.sent, now.received = w.Traffic()
	w.traffic = append(w.traffic[max(len(w.traffic)-trafficChecks, 0):], now)
	first := w.traffic[0]
	seconds := max(now.at.Sub(first.at), time.Second).Seconds()
	return int64(float64(max(now.sent-first.sent, now.received-first.received)) / seconds)
}

// votersOf returns the nodes that vote in a group.
func votersOf(m *placement.Map, group uint64) []string {
	if group == meta.Group {
		return m.Voters()
	}
	placed, _ := m.Group(group)
	return meta.NodesOf(placed)
}

// medianGroup returns the group in the middle of those that this node could lead, by the cost of a commit.
func (w *linkWatch) medianGroup() (group uint64, own Measurement) {
	type candidate struct {
		group uint64
		own   Measurement
	}
	m := w.cluster()
	links := map[string]Measurement{}
	var all []candidate
	for _, id := range append(m.Replicas(w.self), meta.Group) {
		voters := votersOf(m, id)
		if !slices.Contains(voters, w.self) {
			continue
		}
		var toVoters []Measurement
		for _, node := range w.others(voters) {
			if _, read := links[node]; !read {
				links[node] = Measurement{Link: w.Network.Link(node)}
			}
			toVoters = append(toVoters, links[node])
		}
		if own := commitLink(toVoters); own.known() {
			all = append(all, candidate{id, own})
		}
	}
	if len(all) == 0 {
		return 0, Measurement{}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return byCost(a.own, b.own) })
	median := all[len(all)/2]
	return median.group, median.own
}

func (w *linkWatch) others(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == w.self })
}

// compare returns this node's fault, or "" if no other voter of a group is clearly better.
func (w *linkWatch) compare(ctx context.Context, group uint64, own Measurement, traffic int64, mustTest bool) (_ clusterop.Fault, reason string) {
	rival, theirs := w.bestRival(ctx, group)
	if rival == "" {
		return "", ""
	}
	if !mustTest && !own.isBeatenBy(theirs, asMeasured) {
		w.steadyUntil = time.Now().Add(steadyPause)
		w.steadyCost = own.cost(asMeasured)
		return "", ""
	}
	if mustTest || own.fault(traffic) != clusterop.Distance { // no load causes a distance
		own, theirs = w.testBoth(ctx, rival, Question{Group: group, Test: min(max(traffic/2, leastTestBytes), mostTestBytes)})
		if !own.isBeatenBy(theirs, atMost) || theirs.Throughput < headroom*traffic {
			w.backOff()
			return "", ""
		}
	}
	fault := own.fault(traffic)
	return fault, own.reason(fault, traffic, rival, theirs)
}

// bestRival returns "" if no other voter could lead.
func (w *linkWatch) bestRival(ctx context.Context, group uint64) (rival string, best Measurement) {
	rivals := slices.DeleteFunc(w.others(votersOf(w.cluster(), group)), func(node string) bool { return !w.mayLead(node) })
	answers := make([]Measurement, len(rivals))
	tasks.InParallel(rivals, func(i int, node string) { answers[i] = w.ask(ctx, node, Question{Group: group}) })
	for i, answer := range answers {
		if answer.known() && (rival == "" || byCost(answer, best) < 0) {
			rival = rivals[i]
			best = answer
		}
	}
	return rival, best
}

func (w *linkWatch) testBoth(ctx context.Context, rival string, q Question) (own, theirs Measurement) {
	var asking sync.WaitGroup
	asking.Go(func() { theirs = w.ask(ctx, rival, q) })
	own = w.measure(ctx, q)
	asking.Wait()
	return own, theirs
}

// ask returns nothing if the node does not answer.
func (w *linkWatch) ask(ctx context.Context, node string, q Question) Measurement {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answer, err := w.Ask(ctx, node, q)
	if err != nil {
		return Measurement{}
	}
	return answer
}

// backOff delays the next comparison, after a test in vain.
func (w *linkWatch) backOff() {
	if time.Since(w.lastTest) > 2*maxPause {
		w.pause = firstPause
	}
	w.lastTest = time.Now()
	w.next = w.lastTest.Add(w.pause)
	w.pause = min(2*w.pause, maxPause)
}

// measure answers a question. It returns nothing during another test, which would disturb this one.
func (w *linkWatch) measure(ctx context.Context, q Question) Measurement {
	others := w.others(votersOf(w.cluster(), q.Group))
	links := make([]Measurement, len(others))
	if q.Test > 0 {
		alone := w.testing.TryLock()
		if !alone {
			return Measurement{}
		}
		defer w.testing.Unlock()
		ctx, cancel := context.WithTimeout(ctx, testTimeout)
		defer cancel()
		tasks.InParallel(others, func(i int, node string) { links[i].Throughput = w.Network.Test(ctx, node, min(q.Test, mostTestBytes)) })
	}
	for i, node := range others {
		links[i].Link = w.Network.Link(node)
	}
	return commitLink(links)
}
