package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/reconcile"
	"github.com/ringraft/ringraft/saga"
)

// This file tells which work waits in the cluster: queues, outboxes, and the jobs that people should look at. The user of the request must have the
// right to list them.

const (
	// mostLines is about how many queues, outboxes and jobs the page shows, of each.
	mostLines = 200
	// mostJobs is how many of the jobs can be in one state of a queue.
	mostJobs = 20
	// workTime limits how long it may take to find out. To find the names, the groups look through all their records.
	workTime = 20 * time.Second
)

type work struct {
	Queues   []queueLine  `json:"queues"`
	Outboxes []outboxLine `json:"outboxes"`
	Jobs     []jobLine    `json:"jobs"` // to look at
	More     bool         `json:"more"` // there are more of something
}

type queueLine struct {
	Name    string `json:"name"`
	Ready   int    `json:"ready"`
	Delayed int    `json:"delayed"`
	Claimed int    `json:"claimed"`
	Behind  int    `json:"behind"`
	Dead    int    `json:"dead"`
	Oldest  int64  `json:"oldest_ms"` // its age; 0: no job is ready
	Paused  bool   `json:"paused"`
}

type outboxLine struct {
	Name   string      `json:"name"`
	Events int64       `json:"events"`
	Oldest int64       `json:"oldest_ms"`
	Groups []groupLine `json:"groups"`
}

type groupLine struct {
	Name   string `json:"name"`
	Events int64  `json:"events"` // not handled yet
	Oldest int64  `json:"oldest_ms"`
}

type jobLine struct {
	Queue  string `json:"queue"`
	Job    uint64 `json:"job,string"`
	ID     string `json:"id"`
	State  string `json:"state"` // dead, difference or, of a saga, stuck or unknown
	Reason string `json:"reason"`
	Owner  string `json:"owner,omitempty"` // of a difference
	Age    int64  `json:"age_ms"`
	Saga   string `json:"saga,omitempty"` // its name, if the job is one
	Step   string `json:"step,omitempty"`
}

func readWork(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	prefix := r.FormValue("prefix")
	w := work{Queues: []queueLine{}, Outboxes: []outboxLine{}, Jobs: []jobLine{}}
	for s, err := range queue.All(ctx, c, prefix) {
		if err != nil {
			return w, err
		}
		if len(w.Queues) == mostLines {
			w.More = true
			break
		}
		w.Queues = append(w.Queues, queueLine{s.Name, s.Ready, s.Delayed, s.Claimed, s.Behind, s.Dead, age(s.Oldest, direct.Of(c).Now()), s.Paused})
		if len(w.Jobs) >= mostLines {
			w.More = true
			continue
		}
		jobs, err := notable(ctx, queue.New(c, s.Name), s, direct.Of(c).Now())
		if err != nil {
			return w, err
		}
		w.Jobs = append(w.Jobs, jobs...)
	}
	for name, err := range c.Outboxes(ctx, prefix) {
		if err != nil {
			return w, err
		}
		if len(w.Outboxes) == mostLines {
			w.More = true
			break
		}
		s, err := c.OutboxAt(name).Status(ctx)
		if err != nil {
			return w, err
		}
		line := outboxLine{name, s.Events, s.Oldest.Milliseconds(), []groupLine{}}
		for _, g := range s.Groups {
			line.Groups = append(line.Groups, groupLine{g.Group, g.Events, g.Oldest.Milliseconds()})
		}
		w.Outboxes = append(w.Outboxes, line)
	}
	return w, nil
}

// age returns how long ago something was, in ms, and 0 for the zero time.
func age(t, now time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(now.Sub(t).Milliseconds(), 1)
}

// notable returns the jobs of a queue that people should look at: dead ones, sagas that are stuck or of which a step may have happened, and
// differences that a comparison has found.
func notable(ctx context.Context, q queue.Queue, s queue.Status, now time.Time) (lines []jobLine, err error) {
	_, isSaga := saga.NameOf(q.Name())
	for state, jobs := range map[queue.State]int{queue.StateDead: s.Dead, queue.StateDelayed: s.Delayed, queue.StateReady: s.Ready, queue.StateClaimed: s.Claimed} {
		if jobs == 0 {
			continue
		}
		page, next, err := q.JobsPage(ctx, state, nil, 1)
		if err != nil {
			return nil, err
		}
		// The jobs of a queue are alike. So the first one tells whether they are differences.
		if len(page) > 0 && next != nil && (isSaga || noteOf(q, page[0], now) != nil) {
			more, _, err := q.JobsPage(ctx, state, next, mostJobs-1)
			if err != nil {
				return nil, err
			}
			page = append(page, more...)
		}
		for _, j := range page {
			if line := noteOf(q, j, now); line != nil {
				lines = append(lines, *line)
			}
		}
	}
	slices.SortFunc(lines, func(a, b jobLine) int { return cmp.Compare(a.Job, b.Job) }) // the oldest first
	return lines, nil
}

// noteOf returns what there is to see at a job, nil if it takes its usual way.
func noteOf(q queue.Queue, j queue.Stored, now time.Time) *jobLine {
	line := &jobLine{Queue: q.Name(), Job: j.Number, ID: j.ID, State: j.State.String(), Reason: j.Reason, Age: age(j.Pushed, now)}
	if name, isSaga := saga.NameOf(q.Name()); isSaga {
		if s, err := saga.Read(name, j); err == nil {
			line.Saga, line.State, line.Step = name, s.Status(), s.State.Step
		}
	} else if d, differs := reconcile.ReadJob(j.Body); differs && j.State != queue.StateDead {
		line.State, line.Reason, line.Owner = "difference", string(d.Difference.Kind), d.Owner
	}
	if !slices.Contains([]string{"dead", "stuck", "unknown", "difference"}, line.State) {
		return nil
	}
	return line
}
