package consensus

import (
	"cmp"
	"slices"
	"time"
)

// The death of a process is noticed at once: its connections break, and its host refuses new ones.
// Its groups then need not wait for a timeout. But a single node may only have a broken link. So
// nodes send each other reports of what they see, and how far their logs go. When a majority of a
// group's voters reports the same, each of them knows the order in which they start elections.
// Silent nodes are reported in the same way, see silence. Decision 0013 has the reasons.
const (
	// reportLife is how long a report counts.
	reportLife = 250 * time.Millisecond
	// electionPause is the minimum time between two elections of a group for the same dead node.
	electionPause = 500 * time.Millisecond
	// candidateDelay is the delay between two candidates. The first one has the longest log, so it wins,
	// even if a busy disk stores the votes slowly. The others start only if the first one fails,
	// too.
	candidateDelay = 250 * time.Millisecond
	// sequenceLife is how long the number of a report counts. After that, another node may have started
	// again, and count from 1.
	sequenceLife = 2 * time.Second
	// lateReports is how long a majority waits for the reports of other voters. One of them may
	// have the longest log.
	lateReports = 10 * time.Millisecond
)

// position is the end of a replica's log.
type position struct{ term, index uint64 }

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.term, q.term), cmp.Compare(p.index, q.index))
}

// report is what one node says of another node that may be gone. It has the end of the sender's log
// for each group that the other node led. If the node is not gone, the report has no positions.
type report struct {
	node      string
	sequence  uint64 // counts the reports of its sender
	gone      bool
	positions map[uint64]position // by group
}

// candidacy is an election in which this node may become a candidate.
type candidacy struct {
	group uint64
	at    time.Time     // when a majority agreed
	wait  time.Duration // extra time for voters that have not reported yet
}

// suspicions are the reports of all nodes, and the rule for elections. It uses no clock. Its owner
// protects it with a lock.
type suspicions struct {
	self   string
	voters func(group uint64) []string // the nodes that vote, in order of preference
	nodes  map[string]*suspicion       // by the node that the reports are about
}

// suspicion is all reports about one node.
type suspicion struct {
	reports map[string]datedReport // by sender, with this node
	acted   map[uint64]time.Time   // by group: the time of the last election because of this node
}

type datedReport struct {
	report
	at time.Time
}

func newSuspicions(self string, voters func(uint64) []string) *suspicions {
	return &suspicions{self: self, voters: voters, nodes: map[string]*suspicion{}}
}

// note stores a report, unless a later one from the same sender is known. It returns the elections
// that are due now.
func (d *suspicions) note(from string, r report, now time.Time) []candidacy {
	about := d.nodes[r.node]
	if about == nil {
		about = &suspicion{reports: map[string]datedReport{}, acted: map[uint64]time.Time{}}
		d.nodes[r.node] = about
	}
	last, known := about.reports[from]
	if known && last.sequence >= r.sequence && (from == d.self || now.Sub(last.at) <= sequenceLife) {
		return nil
	}
	about.reports[from] = datedReport{r, now}
	return d.due(about, now)
}

// due returns the elections that a majority agrees on, each of them once.
func (d *suspicions) due(about *suspicion, now time.Time) []candidacy {
	mine := about.reports[d.self]
	if !mine.gone || now.Sub(mine.at) > reportLife {
		return nil
	}
	var all []candidacy
	for group := range mine.positions {
		if last, acted := about.acted[group]; acted && now.Sub(last) <= electionPause {
			continue
		}
		voters := d.voters(group)
		agreeing := about.agreeing(group, voters, now)
		if !slices.Contains(agreeing, d.self) || len(agreeing) <= len(voters)/2 {
			continue
		}
		c := candidacy{group: group, at: now}
		if d.left(agreeing) < d.left(voters) { // a voter that runs has not reported yet
			c.wait = lateReports
		}
		about.acted[group] = now
		all = append(all, c)
	}
	return all
}

// agreeing returns the voters whose recent reports say that the node is gone and led the group. The
// one with the longest log comes first.
func (a *suspicion) agreeing(group uint64, voters []string, at time.Time) []string {
	says := func(voter string) (position, bool) {
		r := a.reports[voter]
		p, led := r.positions[group]
		return p, led && r.gone && at.Sub(r.at) <= reportLife
	}
	agreeing := slices.DeleteFunc(slices.Clone(voters), func(voter string) bool {
		_, yes := says(voter)
		return !yes
	})
	slices.SortStableFunc(agreeing, func(a, b string) int {
		p, _ := says(a)
		q, _ := says(b)
		return q.compare(p)
	})
	return agreeing
}

// left counts the voters that this node does not see as gone.
func (d *suspicions) left(voters []string) int {
	return len(slices.DeleteFunc(slices.Clone(voters), d.seesGone))
}

// others returns the other voters of a group that this node does not see as gone.
func (d *suspicions) others(group uint64) []string {
	return slices.DeleteFunc(slices.Clone(d.voters(group)), func(voter string) bool { return voter == d.self || d.seesGone(voter) })
}

// seesGone reports whether this node sees another node as gone.
func (d *suspicions) seesGone(node string) bool {
	about := d.nodes[node]
	return about != nil && about.reports[d.self].gone
}

// turn returns when this node should become a candidate. It returns false if it should not any
// more, because it or too many others have withdrawn their reports. The time can change with new
// reports: nobody waits for a voter that is gone, too.
func (d *suspicions) turn(node string, c candidacy) (time.Time, bool) {
	earlier, called := d.earlier(node, c)
	return c.at.Add(c.wait + time.Duration(len(earlier))*candidateDelay), called
}

// earlier returns the voters whose turn comes before this node's. called is false if this node has no turn.
func (d *suspicions) earlier(node string, c candidacy) (_ []string, called bool) {
	about := d.nodes[node]
	if about == nil {
		return nil, false
	}
	voters := d.voters(c.group)
	agreeing := about.agreeing(c.group, voters, c.at)
	place := slices.Index(agreeing, d.self)
	if place < 0 || len(agreeing) <= len(voters)/2 {
		return nil, false
	}
	return slices.DeleteFunc(agreeing[:place], d.seesGone), true
}
