// Package backlog measures the queues, outboxes and sagas in the groups that a node leads, for metrics and retention. It reads only the
// node's memory. See docs/decisions/0026-one-diagnosis.md.
package backlog

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// MaxNames is how many names a table of a [Report] has, besides that of the rest.
const MaxNames = 100

// Name is that of a queue, an outbox or a kind of saga. The zero Name stands for all that did not fit into a table.
type Name struct {
	Of       string
	Consumer string // the consumer group of an outbox
}

// Counts describe a backlog. Fields that do not apply are zero.
type Counts struct {
	Waiting                  int64         // ready jobs, events, or unfinished sagas
	Delayed, Claimed, Behind int64         // jobs
	Failed                   int64         // dead jobs, dead letters of an outbox, events that a consumer group lost, or stuck sagas
	Oldest                   time.Duration // age of the oldest that is waiting
}

func (c Counts) plus(d Counts) Counts {
	return Counts{c.Waiting + d.Waiting, c.Delayed + d.Delayed, c.Claimed + d.Claimed, c.Behind + d.Behind, c.Failed + d.Failed, max(c.Oldest, d.Oldest)}
}

// Table has backlogs of one kind.
type Table map[Name]Counts

// add keeps the table's memory bounded.
func (t Table) add(name Name, c Counts) {
	if t[name] = t[name].plus(c); len(t) > 20*MaxNames {
		t.trim(10 * MaxNames)
	}
}

// trim keeps the names that most need attention, and adds up the rest.
func (t Table) trim(keep int) {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(t)), func(n Name) bool { return n == Name{} })
	if len(names) <= keep {
		return
	}
	slices.SortFunc(names, func(a, b Name) int {
		x, y := t[a], t[b]
		return cmp.Or( // whole minutes, so that healthy backlogs do not take turns, which would make new series
			cmp.Compare(y.Failed, x.Failed), cmp.Compare(y.Oldest/time.Minute, x.Oldest/time.Minute),
			cmp.Compare(a.Of, b.Of), cmp.Compare(a.Consumer, b.Consumer),
		)
	})
	for _, name := range names[keep:] {
		t[Name{}] = t[Name{}].plus(t[name])
		delete(t, name)
	}
}

// Report has the backlogs of some groups.
type Report struct {
	Queues, Sagas, Outboxes, Consumers Table
	// Age is the time since the oldest of the measurements began.
	Age time.Duration
}

func newReport() Report {
	return Report{Queues: Table{}, Sagas: Table{}, Outboxes: Table{}, Consumers: Table{}}
}

func (r Report) tables() []Table { return []Table{r.Queues, r.Sagas, r.Outboxes, r.Consumers} }

func (r Report) add(other Report) {
	sums := r.tables()
	for i, t := range other.tables() {
		for name, c := range t {
			sums[i].add(name, c)
		}
	}
}
