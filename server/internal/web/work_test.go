package web

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/onenode"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/reconcile"
	"github.com/ringraft/ringraft/saga"
	"github.com/ringraft/ringraft/transport/caller"
)

// board is a dashboard with somebody who looks at it.
type board struct {
	*testing.T
	d    *Dashboard
	c    *client.Client // of the node
	user *access.User
}

func newBoard(t *testing.T) *board {
	node := onenode.New(t)
	cluster := caller.Within(node, 5*time.Second)
	t.Cleanup(func() { _ = cluster.Close() }) // never fails
	node.Start(cluster.DoPart)
	return &board{t, New(Config{Cluster: cluster, History: func(int64) any { return []any{} }}), direct.Within(cluster, new(caller.Seen), access.System), access.System}
}

// ask sends a request as the page does, and returns the status and the body of the answer.
func (b *board) ask(method, path string, parameters ...string) (status int, body string) {
	b.Helper()
	return b.send(method, path, "", parameters...)
}

func (b *board) send(method, path, content string, parameters ...string) (status int, body string) {
	query := url.Values{}
	for i := 0; i < len(parameters); i += 2 {
		query.Set(parameters[i], parameters[i+1])
	}
	r := httptest.NewRequestWithContext(access.With(b.Context(), b.user), method, path+"?"+query.Encode(), strings.NewReader(content))
	if method != "GET" {
		r.Header.Set("Ringraft-Dashboard", "1")
	}
	out := httptest.NewRecorder()
	b.d.ServeHTTP(out, r)
	return out.Code, strings.TrimSpace(out.Body.String())
}

func (b *board) do(method, path string, parameters ...string) {
	b.Helper()
	if status, body := b.ask(method, path, parameters...); status != 200 {
		b.Fatalf("%s %s %q: %d %s", method, path, parameters, status, body)
	}
}

func (b *board) work(prefix string) (w work) {
	b.Helper()
	status, body := b.ask("GET", "/work", "prefix", prefix)
	if err := json.Unmarshal([]byte(body), &w); status != 200 || err != nil {
		b.Fatalf("%d %s", status, body)
	}
	return w
}

// want compares the jobs to look at with lines of queue, id, state and reason.
func (b *board) want(lines ...string) (jobs []jobLine) {
	b.Helper()
	var got []string
	jobs = b.work("").Jobs
	for _, j := range jobs {
		got = append(got, strings.Join([]string{j.Queue, j.ID, j.State, j.Reason}, " "))
	}
	slices.Sort(got)
	if !slices.Equal(got, lines) {
		b.Fatalf("the jobs to look at are %q; want %q", got, lines)
	}
	return jobs
}

// fail pushes a job, and lets its only attempt fail.
func (b *board) fail(q queue.Queue, id string) {
	b.Helper()
	_, err := q.Push(b.Context(), queue.Job{ID: id, Attempts: 1})
	var all []*queue.Attempt
	if err == nil {
		all, err = q.Claim(b.Context(), 1, time.Minute, "w")
	}
	if err == nil {
		err = all[0].Settle(b.Context(), queue.Dead("no such address"))
	}
	if err != nil {
		b.Fatal(err)
	}
}

func TestPeopleRetryAndRemoveDeadJobs(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	mail := queue.New(b.c, "mail")
	for _, id := range []string{"a", "b", "c"} {
		b.fail(mail, id)
	}
	jobs := b.want("mail a dead no such address", "mail b dead no such address", "mail c dead no such address")
	number := func(i int) string { text, _ := json.Marshal(jobs[i].Job); return string(text) }
	b.do("DELETE", "/jobs", "queue", "mail", "job", number(0))
	b.do("POST", "/jobs", "queue", "mail", "job", number(1))
	b.want("mail c dead no such address")
	b.do("POST", "/jobs", "queue", "mail")
	b.want()
	if w := b.work("ma"); len(w.Queues) != 1 || w.Queues[0].Ready != 2 || w.Queues[0].Oldest == 0 {
		t.Errorf("the queues are %+v; want mail with two jobs that are ready", w.Queues)
	}
	if status, _ := b.ask("DELETE", "/jobs", "queue", "mail", "job", number(0)); status != 404 {
		t.Errorf("removing a job again: status %d", status)
	}
}

func TestAPausedQueueGivesNoJobs(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	mail := queue.New(b.c, "mail")
	if _, err := mail.Push(t.Context(), queue.Job{}); err != nil {
		t.Fatal(err)
	}
	for _, paused := range []string{"true", "false"} {
		b.do("PUT", "/queue", "queue", "mail", "paused", paused)
		all, err := mail.ClaimWithin(t.Context(), 1, time.Minute, "w", 0)
		if got := b.work("").Queues[0].Paused; err != nil || got != (paused == "true") || got != (len(all) == 0) {
			t.Errorf("paused %s: a worker gets %d jobs, %v, and the page shows %v", paused, len(all), err, got)
		}
	}
}

func TestAStuckSagaIsRetriedByAPerson(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	ctx, stop := context.WithCancel(t.Context())
	order := saga.Saga[int]{Name: "order", Retriable: []saga.Step[int]{{Name: "mail", Do: func(context.Context, *saga.Call[int]) error {
		stop()
		return errors.New("no answer")
	}}}}
	for _, id := range []string{"17", "18"} { // nobody begins the second one
		if _, err := order.Start(t.Context(), b.c, id, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := order.Work(ctx, b.c, queue.Options{Workers: 1}); err != nil && !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if jobs := b.want("saga/order 17 unknown no answer"); jobs[0].Saga != "order" || jobs[0].Step != "mail" {
		t.Errorf("the page shows %+v", jobs[0])
	}
	b.do("POST", "/saga", "saga", "order", "id", "17")
	s, err := saga.Find(t.Context(), b.c, "order", "17")
	if err != nil || len(s.State.Events) == 0 || s.State.Events[len(s.State.Events)-1].What != string(saga.Retry) {
		t.Errorf("the saga has %+v, %v; want that somebody has retried it", s.State.Events, err)
	}
}

func TestOpenDifferencesAreShown(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	found := func(yield func(reconcile.Difference, error) bool) {
		_ = yield(reconcile.Difference{Key: "pay/1", Kind: reconcile.MissingHere}, nil) && yield(reconcile.Difference{Key: "pay/2", Kind: reconcile.Repeated}, nil)
	}
	if _, err := reconcile.Open(t.Context(), queue.New(b.c, "any"), "monday", "ann", found, func(reconcile.Difference) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if _, err := queue.New(b.c, "mail").Push(t.Context(), queue.Job{ID: "1", Body: []byte(`{"run":"monday"}`)}); err != nil {
		t.Fatal(err)
	}
	if jobs := b.want("any monday/pay/1 difference missing here", "any monday/pay/2/repeated difference repeated"); jobs[0].Owner != "ann" {
		t.Errorf("the owner is %q", jobs[0].Owner)
	}
}

func TestTheLagOfEachGroupIsShown(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	for _, key := range []string{"1", "2", "3"} {
		if _, err := b.c.Do(t.Context(), client.EmitOp("orders", key, nil)); err != nil {
			t.Fatal(err)
		}
	}
	orders := b.c.OutboxAt("orders")
	taken, err := orders.Take(t.Context(), "mail", 2, 0, time.Minute)
	if err == nil {
		err = orders.Settle(t.Context(), taken.Receipt)
	}
	if err != nil {
		t.Fatal(err)
	}
	w := b.work("")
	if len(w.Outboxes) != 1 || w.Outboxes[0].Events != 3 || len(w.Outboxes[0].Groups) != 1 || w.Outboxes[0].Groups[0].Events != int64(3-len(taken.Events)) {
		t.Errorf("the outboxes are %+v, after %d of 3 events were handled", w.Outboxes, len(taken.Events))
	}
}

// TestPeopleActWithTheirOwnRights, and no other site acts for them.
func TestPeopleActWithTheirOwnRights(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	for _, name := range []string{"mail", "shop-mail", "saga/order"} {
		b.fail(queue.New(b.c, name), "1")
	}
	users := access.NewDirectory()
	users.Set([]access.Account{{Name: "root", Rights: access.Rights{May: access.Admin}}, {Name: "ann", Rights: access.Rights{May: access.Scan, Grants: []access.Grant{{Prefix: "shop-", Read: true, Write: true}, {Prefix: "mail", Read: true}}}}})
	b.user = users.Recognized(users.Anybody(), func() string { return "ann" })
	b.want("mail 1 dead no such address", "shop-mail 1 dead no such address") // no saga
	b.do("POST", "/jobs", "queue", "shop-mail")
	for _, refused := range [][]string{
		{"POST", "/jobs", "queue", "mail"}, {"DELETE", "/jobs", "queue", "mail", "job", "1"},
		{"PUT", "/queue", "queue", "mail", "paused", "true"}, {"POST", "/saga", "saga", "order", "id", "1"},
	} {
		if status, body := b.ask(refused[0], refused[1], refused[2:]...); status != 403 {
			t.Errorf("%q: %d %s; want 403", refused, status, body)
		}
	}
	for _, request := range []string{"PUT /queue?queue=shop-mail&paused=true", "POST /jobs?queue=shop-mail", "DELETE /jobs?queue=shop-mail&job=1", "POST /saga?saga=order&id=1"} {
		method, path, _ := strings.Cut(request, " ")
		out := httptest.NewRecorder()
		b.d.ServeHTTP(out, httptest.NewRequestWithContext(access.With(t.Context(), access.System), method, path, nil))
		if out.Code != 403 {
			t.Errorf("%s without the page's header: %d", request, out.Code)
		}
	}
}
