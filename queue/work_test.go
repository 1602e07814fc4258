package queue_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/queue"
)

// TestAWorkerDoesAllJobs: also those that fail at first. Jobs with an order key are done one after the other, in their order.
func TestAWorkerDoesAllJobs(t *testing.T) {
	t.Parallel()
	q := queue.New(start(t), "mail")
	const jobs = 200
	all := make([]queue.Job, jobs)
	for i := range all {
		all[i] = queue.Job{Body: []byte(strconv.Itoa(i)), Order: strconv.Itoa(i % 5)}
	}
	must[[]queue.Pushed](t)(q.PushAll(t.Context(), all))
	ctx, stop := context.WithCancel(t.Context())
	var mu sync.Mutex
	done := map[string][]int{}
	n := 0
	err := q.Work(ctx, func(_ context.Context, a *queue.Attempt) error {
		mu.Lock()
		defer mu.Unlock()
		i, _ := strconv.Atoi(string(a.Body))
		if i%10 == 0 && a.Attempts < 3 {
			return errors.New("not yet")
		}
		done[a.Order] = append(done[a.Order], i)
		if n++; n == jobs {
			stop()
		}
		return nil
	}, queue.Options{Pause: func(int) time.Duration { return time.Millisecond }})
	if err != nil {
		t.Fatal(err)
	}
	for order, list := range done {
		if len(list) != jobs/5 || !slices.IsSorted(list) {
			t.Errorf("order key %s: %v, want %d in their order", order, list, jobs/5)
		}
	}
}

// TestALeaseIsRenewedWhileTheHandlerWorks, and its progress can be seen. A job that is removed ends its handler.
func TestALeaseIsRenewedWhileTheHandlerWorks(t *testing.T) {
	t.Parallel()
	q := queue.New(start(t), "long")
	pushed := must[queue.Pushed](t)(q.Push(t.Context(), queue.Job{Attempts: 1}))
	ctx, stop := context.WithCancel(t.Context())
	began, ended := make(chan *queue.Attempt, 1), make(chan error, 1)
	worked := make(chan error, 1)
	go func() {
		worked <- q.Work(ctx, func(ctx context.Context, a *queue.Attempt) error {
			a.Report([]byte("half"))
			began <- a
			<-ctx.Done()
			ended <- context.Cause(ctx)
			return ctx.Err()
		}, queue.Options{Lease: 3 * time.Second, Name: "ann"})
	}()
	a := <-began
	first := a.Until
	for { // until the lease has been renewed
		j, found, err := q.Job(t.Context(), pushed.Number)
		if err != nil || !found || j.State != queue.StateClaimed || j.Worker != "ann" {
			t.Fatalf("the job is %+v, %v, %v; want it claimed by ann", j, found, err)
		}
		if string(j.Result) == "half" && j.Due.After(first) {
			break
		}
	}
	if n := must[int](t)(q.Remove(t.Context(), pushed.Number)); n != 1 {
		t.Fatalf("removed %d jobs", n)
	}
	if err := <-ended; !errors.Is(err, queue.ErrLost) {
		t.Errorf("the handler of a job that is gone ends with %v, want %v", err, queue.ErrLost)
	}
	stop()
	if err := <-worked; err != nil {
		t.Error(err)
	}
}

// TestAWorkerThatStopsGivesItsJobsBack: that is no attempt.
func TestAWorkerThatStopsGivesItsJobsBack(t *testing.T) {
	t.Parallel()
	q := queue.New(start(t), "stop")
	pushed := must[queue.Pushed](t)(q.Push(t.Context(), queue.Job{}))
	ctx, stop := context.WithCancel(t.Context())
	err := q.Work(ctx, func(ctx context.Context, _ *queue.Attempt) error {
		stop()
		<-ctx.Done()
		return ctx.Err()
	}, queue.Options{Grace: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	if j, _, err := q.Job(t.Context(), pushed.Number); err != nil || j.State != queue.StateReady || j.Attempts != 0 {
		t.Errorf("the job is %v after %d attempts, %v; want it ready, without any", j.State, j.Attempts, err)
	}
}

// TestAJobIsDeadAfterItsAttempts, or at once if no other one would help.
func TestAJobIsDeadAfterItsAttempts(t *testing.T) {
	t.Parallel()
	q := queue.New(start(t), "dead")
	must[[]queue.Pushed](t)(q.PushAll(t.Context(), []queue.Job{{Body: []byte("fails"), Attempts: 2}, {Body: []byte("fatal")}, {Body: []byte("panics"), Attempts: 1}}))
	opts := queue.Options{UntilEmpty: true, Pause: func(int) time.Duration { return 0 }}
	err := q.Work(t.Context(), func(_ context.Context, a *queue.Attempt) error {
		switch string(a.Body) {
		case "fatal":
			return queue.Fatal(errors.New("no such user"))
		case "panics":
			panic("out of range")
		}
		return errors.New("busy")
	}, opts)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for j, err := range q.Jobs(t.Context(), queue.StateDead) {
		if err != nil {
			t.Fatal(err)
		}
		reason, _, _ := strings.Cut(j.Reason, "\n")
		got[string(j.Body)] = strconv.Itoa(j.Attempts) + " " + reason
	}
	if want := map[string]string{"fails": "2 busy", "fatal": "1 no such user", "panics": "1 panic: out of range"}; !maps.Equal(got, want) {
		t.Errorf("dead jobs %v, want %v", got, want)
	}
}

// TestAScheduleMakesOneJobForEachTime, however many processes have it. The next one is there before the work begins.
func TestAScheduleMakesOneJobForEachTime(t *testing.T) {
	t.Parallel()
	c := start(t)
	q := queue.New(c, "reports")
	var all sync.WaitGroup
	for range 5 {
		all.Go(func() {
			if err := q.Schedule(t.Context(), "nightly", "0 3 * * *", queue.Job{Body: []byte("report")}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	wait := func(jobs int) []queue.Stored {
		t.Helper()
		var list []queue.Stored
		for j, err := range q.Jobs(t.Context(), queue.StateDelayed) {
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, j)
		}
		if len(list) != jobs {
			t.Fatalf("%d jobs wait, want %d", len(list), jobs)
		}
		return list
	}
	first := wait(1)[0]
	if first.Due.UTC().Hour() != 3 || !first.Due.After(time.Now()) {
		t.Errorf("the first job is due at %v", first.Due)
	}
	must[int](t)(q.Retry(t.Context(), first.Number)) // as if its time had come
	claimOne(t, q, time.Millisecond)                 // by a worker that dies
	ctx, stop := context.WithCancel(t.Context())
	err := q.Work(ctx, func(context.Context, *queue.Attempt) error {
		defer stop()
		if next := wait(1)[0]; next.Due.Sub(first.Due) != 24*time.Hour || string(next.Body) != "report" {
			t.Errorf("the next job is due at %v, a day after %v is wanted", next.Due, first.Due)
		}
		return nil
	}, queue.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := q.Schedule(t.Context(), "nightly", "0 4 * * *", queue.Job{Body: []byte("report")}); err != nil {
		t.Fatal(err)
	}
	if j := wait(1)[0]; j.Due.UTC().Hour() != 4 {
		t.Errorf("after the schedule was changed, the job is due at %v", j.Due)
	}
	if existed := must[bool](t)(q.Unschedule(t.Context(), "nightly")); !existed {
		t.Error("there was no schedule")
	}
	wait(0)
}
