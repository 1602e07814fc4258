package web

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/queue"
)

// This file tells which work waits in the cluster: queues, outboxes, and the jobs that people should look at. The user of the request must have the
// right to list them. Each of the three lists has pages of its own.

const (
	// namesAtOnce is how many queues, and how many outboxes, a page has.
	namesAtOnce = 50
	// searchedQueues is in how many queues the search for one page of jobs looks at most.
	searchedQueues = 200
	// workTime limits how long it may take to find out. To find the names, the groups look through all their records.
	workTime = 20 * time.Second
)

type work struct {
	Queues   []queueLine  `json:"queues"`
	Outboxes []outboxLine `json:"outboxes"`
	Jobs     []jobLine    `json:"jobs"` // to look at
	More     bool         `json:"more"` // one of the lists has a next page

	QueuePage  paging    `json:"queue_page"`
	OutboxPage paging    `json:"outbox_page"`
	NextJobs   *jobPlace `json:"next_jobs,omitempty"`
	Dead       int       `json:"dead"` // jobs in all queues with the prefix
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

// readWork takes the starts of the pages from the parameters queues, outboxes, and jobs with cursor.
func readWork(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	w := work{Queues: []queueLine{}, Outboxes: []outboxLine{}}
	listed := window[queue.Status]{size: namesAtOnce, from: []byte(r.FormValue("queues"))}
	searched := window[queue.Status]{size: searchedQueues, from: []byte(r.FormValue("jobs"))}
	for s, err := range queue.All(ctx, c, r.FormValue("prefix")) {
		if err != nil {
			return nil, err
		}
		w.Dead += s.Dead
		listed.offer([]byte(s.Name), s)
		if slices.Max(listedCounts(s)) > 0 {
			searched.offer([]byte(s.Name), s)
		}
	}
	for _, e := range listed.page {
		s := e.value
		w.Queues = append(w.Queues, queueLine{s.Name, s.Ready, s.Delayed, s.Claimed, s.Behind, s.Dead, age(s.Oldest, direct.Of(c).Now()), s.Paused})
	}
	w.QueuePage = listed.paging()
	search := jobSearch{client: c, lines: []jobLine{}}
	err := search.run(ctx, &searched, r.FormValue("cursor"))
	if err != nil {
		return nil, err
	}
	w.Jobs = search.lines
	w.NextJobs = search.next
	err = w.addOutboxes(ctx, c, r)
	w.More = w.QueuePage.Next != nil || w.OutboxPage.Next != nil || w.NextJobs != nil
	return w, err
}

func (w *work) addOutboxes(ctx context.Context, c *client.Client, r *http.Request) error {
	listed := window[struct{}]{size: namesAtOnce, from: []byte(r.FormValue("outboxes"))}
	for name, err := range c.Outboxes(ctx, r.FormValue("prefix")) {
		if err != nil {
			return err
		}
		listed.offer([]byte(name), struct{}{})
	}
	w.OutboxPage = listed.paging()
	for _, e := range listed.page {
		s, err := c.OutboxAt(string(e.name)).Status(ctx)
		if err != nil {
			return err
		}
		line := outboxLine{string(e.name), s.Events, s.Oldest.Milliseconds(), []groupLine{}}
		for _, g := range s.Groups {
			line.Groups = append(line.Groups, groupLine{g.Group, g.Events, g.Oldest.Milliseconds()})
		}
		w.Outboxes = append(w.Outboxes, line)
	}
	return nil
}

// age returns how long ago something was, in ms, and 0 for the zero time.
func age(t, now time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(now.Sub(t).Milliseconds(), 1)
}
