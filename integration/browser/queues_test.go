package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
)

// kill pushes jobs named after their queue, and lets their only attempt fail.
func (c *cluster) kill(t *testing.T, name string, n int) queue.Queue {
	t.Helper()
	q := queue.New(c.client, name)
	var jobs []queue.Job
	for i := range n {
		jobs = append(jobs, queue.Job{ID: fmt.Sprintf("%.4s-%d", name, i), Body: fmt.Appendf(nil, `{"to":"user %d"}`, i), Attempts: 1})
	}
	for batch := range slices.Chunk(jobs, 50) {
		_, err := q.PushAll(t.Context(), batch)
		if err != nil {
			t.Fatal(err)
		}
		attempts, err := q.Claim(t.Context(), len(batch), time.Minute, "worker-1")
		if err != nil {
			t.Fatal(err)
		}
		var txn client.Txn
		for _, a := range attempts {
			txn.Then = append(txn.Then, a.SettleOp(queue.Dead("no such address")))
		}
		_, err = c.client.Txn(t.Context(), txn)
		if err != nil {
			t.Fatal(err)
		}
	}
	return q
}

func statusOf(t *testing.T, q queue.Queue) queue.Status {
	t.Helper()
	s, err := q.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func pauseQueue(p *page, c *cluster) {
	c.kill(p.t, "a-"+strings.Repeat("long", 50), 1)
	p.press("header", "Queues")
	p.sees("#jobs", "welcome-7 mail dead 1")
	p.sees("#outboxes", "orders")
	p.press("#queues tr:last-child", "Pause")
	p.sees("#queues :focus", "Resume")
	p.sees("#acted", "Paused 1 queue: mail")
	p.await(`all("#work .scroll").every((table) => table.scrollWidth <= table.clientWidth)`) // the long name hides no button
	p.look("queues")
}

func readJob(p *page, _ *cluster) {
	p.press("#jobs", "welcome-7")
	p.sees("dialog textarea", "user 7")
	p.sees("dialog dl", "Attempts 1 of 1")
	p.look("job")
	p.press("dialog", "Close")
	p.sees("#jobs :focus", "welcome-7")
}

func actOnce(p *page, c *cluster) {
	q := c.kill(p.t, "once", 30)
	p.visit("#/queues?prefix=once")
	p.sees("#jobs-section .pager", "30 jobs")
	p.sees("#jobs", "once-29")
	p.doubleClick(`#jobs [aria-label="Retry once-0"]`, func() { p.sees("#jobs tbody tr:first-child", "once-1") })
	p.sees("#acted", "Retried 1 job: once-0")
	p.doubleClick(`#queues [aria-label="Pause once"]`, func() { p.sees("#queues", "Resume") })
	p.await(`!one("#work tbody[aria-disabled]")`)
	if s := statusOf(p.t, q); s.Dead != 29 || !s.Paused {
		p.t.Errorf("after two double clicks: %+v, want 29 dead jobs and a pause", s)
	}

	// A row that has just moved under the pointer takes no click.
	p.run(`new MutationObserver((_, observer) => { observer.disconnect(); one("#jobs .actions [aria-label^=Retry]").click(); }).observe(one("#jobs tbody"), {childList: true, subtree: true})`)
	_, err := q.Retry(p.t.Context(), firstDead(p.t, q))
	p.must(err)
	p.press("#choose", "Search")
	p.sees("#jobs tbody tr:first-child", "once-2")
	p.await(`!one("#work tbody[aria-disabled]")`)
	if s := statusOf(p.t, q); s.Dead != 28 {
		p.t.Errorf("%d jobs are dead, want 28", s.Dead)
	}
}

func firstDead(t *testing.T, q queue.Queue) uint64 {
	t.Helper()
	page, _, err := q.JobsPage(t.Context(), queue.StateDead, nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	return page[0].Number
}

func pageJobs(p *page, c *cluster) {
	q := c.kill(p.t, "bulk", 1050)
	p.visit("#/queues?prefix=bulk")
	p.sees("#waiting", "1,050 dead jobs")
	for _, first := range []string{"bulk-50 ", "bulk-100 "} {
		p.press("#jobs-section", "Next")
		p.sees("#jobs tbody tr:first-child", first)
	}
	p.reload()
	p.press("#jobs-section", "Previous")
	p.sees("#jobs tbody tr:first-child", "bulk-50 ")
	p.press("#queues", "Retry dead jobs")
	p.sees("#acted", "Retried 1,050 dead jobs of bulk")
	if s := statusOf(p.t, q); s.Dead != 0 || s.Ready != 1050 {
		p.t.Errorf("after the retry: %+v", s)
	}
}

func pageQueues(p *page, c *cluster) {
	for i := range 52 {
		_, err := queue.New(c.client, fmt.Sprintf("q%02d", i)).Push(p.t.Context(), queue.Job{})
		p.must(err)
	}
	p.visit("#/queues?prefix=q")
	p.sees("#queues tbody th", "q00 q01 q02 q03")
	p.press("#queues-section", "Next")
	p.sees("#queues-section .pager", "51–52 of 52")
	p.sees("#queues tbody th", "q50 q51")
}
