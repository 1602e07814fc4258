package web

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
)

// kill pushes jobs with the IDs 0 and up, and lets their only attempt fail.
func (b *board) kill(q queue.Queue, n int) {
	b.Helper()
	var jobs []queue.Job
	for i := range n {
		jobs = append(jobs, queue.Job{ID: fmt.Sprint(i), Attempts: 1})
	}
	for batch := range slices.Chunk(jobs, 50) {
		_, err := q.PushAll(b.Context(), batch)
		if err != nil {
			b.Fatal(err)
		}
		attempts, err := q.Claim(b.Context(), len(batch), time.Minute, "w")
		if err != nil {
			b.Fatal(err)
		}
		var txn client.Txn
		for _, a := range attempts {
			txn.Then = append(txn.Then, a.SettleOp(queue.Dead("no such address")))
		}
		_, err = b.c.Txn(b.Context(), txn)
		if err != nil {
			b.Fatal(err)
		}
	}
}

func TestPagesHaveEachDeadJobOnceAndOneRetryTakesAll(t *testing.T) {
	t.Parallel()
	const many = queue.MaxJobs + 50
	b := newBoard(t)
	b.kill(queue.New(b.c, "a"), 30)
	b.kill(queue.New(b.c, "b"), many)
	b.kill(queue.New(b.c, "c"), 1)
	seen := map[string]int{}
	for place := new(jobPlace); place != nil; {
		w := get[work](b, "/work", "jobs", place.Queue.raw(), "cursor", place.Cursor)
		if len(w.Jobs) == 0 || len(w.Jobs) >= 2*jobsAtOnce || w.Dead != many+31 {
			t.Fatalf("a page has %d of %d jobs", len(w.Jobs), w.Dead)
		}
		for _, j := range w.Jobs {
			seen[j.Queue+j.ID]++
			if seen[j.Queue+j.ID] > 1 {
				t.Fatalf("%+v is on two pages", j)
			}
		}
		place = w.NextJobs
	}
	if len(seen) != many+31 {
		t.Errorf("the pages have %d jobs, want %d", len(seen), many+31)
	}
	for _, want := range []int{many, 0} {
		if _, got := b.ask("POST", "/jobs", "queue", "b"); got != fmt.Sprintf(`{"changed":%d}`, want) {
			t.Errorf("the retry answers %s, want %d", got, want)
		}
	}
	b.expect(400, "GET /work", "", "cursor", "9-00")
}

func TestQueuesAreSortedAndHavePages(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	var want, got []string
	for i := range searchedQueues + 10 {
		want = append(want, fmt.Sprintf("q%03d", i))
		_, err := queue.New(b.c, want[i]).Push(t.Context(), queue.Job{})
		if err != nil {
			t.Fatal(err)
		}
	}
	var last work
	for from := new(text); from != nil; from = last.QueuePage.Next {
		last = get[work](b, "/work", "queues", from.raw())
		for _, q := range last.Queues {
			got = append(got, q.Name)
		}
	}
	if !slices.Equal(got, want) || last.QueuePage.Previous.raw() != "q150" {
		t.Errorf("the queues are %q, and the last page is %+v", got, last.QueuePage)
	}
	b.fail(queue.New(b.c, "z"), "late")
	next := b.work("").NextJobs
	if jobs := get[work](b, "/work", "jobs", next.Queue.raw(), "cursor", next.Cursor).Jobs; len(jobs) != 1 || jobs[0].ID != "late" {
		t.Errorf("after many healthy queues, the next page has %+v", jobs)
	}
}

func TestAJobShowsItsBodyAndAttempts(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	body := strings.Repeat("b", shownBytes) + "end"
	pushed, err := queue.New(b.c, "mail").Push(t.Context(), queue.Job{Body: []byte(body), Attempts: 3})
	if err != nil {
		t.Fatal(err)
	}
	job := []string{"queue", "mail", "job", fmt.Sprint(pushed.Number), "offset", fmt.Sprint(shownBytes)}
	if got := get[jobDetail](b, "/job", job...); got.Body.Text != "end" || got.Body.Size != len(body) || got.MostAttempts != 3 {
		t.Errorf("got %+v", got)
	}
	b.expect(404, "POST /jobs", "", job...) // it is not dead
	b.do("DELETE", "/jobs", job...)
	b.expect(404, "GET /job", "", job...)
}

func TestASecondPauseChangesNothing(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	b.fail(queue.New(b.c, "mail"), "1")
	for _, want := range []string{`{"changed":1}`, `{"changed":0}`} {
		if _, got := b.ask("PUT", "/queue", "queue", "mail", "paused", "true"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
