package saga_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// clinic is a cluster with one saga, whose worker does one attempt at a time. Its payment service does not answer until it is told to.
type clinic struct {
	t     *testing.T
	c     *client.Client
	s     saga.Saga[order]
	calls []string // of functions
	err   error    // of Do and Undo
}

func newClinic(t *testing.T) *clinic {
	t.Helper()
	t.Parallel()
	_, c := startCluster(t)
	k := &clinic{t: t, c: c, err: errors.New("no answer")}
	note := func(what string, err *error) func(context.Context, *saga.Call[order]) error {
		return func(_ context.Context, c *saga.Call[order]) error {
			k.calls = append(k.calls, what)
			if !strings.HasSuffix(c.Key, what) {
				t.Errorf("%s has the key %s", what, c.Key)
			}
			return *err
		}
	}
	var fine error
	k.s = saga.Saga[order]{
		Name: "order",
		Compensatable: []saga.Step[order]{
			{Name: "reserve", Do: note("reserve/do", &fine), Undo: note("reserve/undo", &fine)},
			{Name: "pay", Do: note("pay/do", &k.err), Undo: note("pay/undo", &k.err)},
		},
		Pivot: saga.Step[order]{Name: "ship", Do: note("ship/do", &k.err)},
	}
	return k
}

func (k *clinic) start() {
	k.t.Helper()
	if _, err := k.s.Start(k.t.Context(), k.c, "17", order{}); err != nil {
		k.t.Fatal(err)
	}
	k.work(1)
}

// work does so many attempts. If one fails, the next one is delayed for a day.
func (k *clinic) work(attempts int) {
	k.t.Helper()
	for range attempts {
		if r, err := saga.Find(k.t.Context(), k.c, "order", "17"); err != nil || strings.HasSuffix(r.Status(), "done") {
			k.t.Fatalf("the saga is %s too early, %v, after %v", r.Status(), err, k.calls)
		}
		jobs, err := queue.New(k.c, "saga/order").Claim(k.t.Context(), 1, lease, "w")
		if err != nil || len(jobs) != 1 {
			k.t.Fatalf("%d jobs, %v", len(jobs), err)
		}
		if _, err := k.s.Try(k.t.Context(), jobs[0], "w"); err != nil {
			if err := jobs[0].Settle(k.t.Context(), queue.Again(24*time.Hour, err.Error())); err != nil {
				k.t.Fatal(err)
			}
		}
	}
}

func (k *clinic) correct(what saga.Correction) {
	k.t.Helper()
	if err := saga.Correct(k.t.Context(), k.c, "order", "17", what, "ann", "because"); err != nil {
		k.t.Fatal(err)
	}
}

func (k *clinic) want(status string, calls ...string) {
	k.t.Helper()
	r, err := saga.Find(k.t.Context(), k.c, "order", "17")
	if err != nil || r.Status() != status || !slices.Equal(k.calls, calls) {
		k.t.Errorf("the saga is %s, %v, after %v; want %s after %v", r.Status(), err, k.calls, status, calls)
	}
	k.calls = nil
}

func TestAPersonSaysThatAStepHasHappened(t *testing.T) {
	k := newClinic(t)
	k.start()
	k.want("doing", "reserve/do")
	k.work(1)
	k.want("unknown", "pay/do")
	k.correct(saga.Happened)
	k.work(1)
	k.err = nil
	k.work(1)
	k.want("done", "ship/do")
	r, err := saga.Find(t.Context(), k.c, "order", "17")
	if err != nil || !slices.ContainsFunc(r.State.Events, func(e saga.Event) bool {
		return e.Step == "pay" && e.What == "happened" && e.By == "ann" && e.Why == "because"
	}) {
		t.Errorf("the events do not say who did it: %v, %v", r.State.Events, err)
	}
	if err := saga.Correct(t.Context(), k.c, "order", "17", saga.Undo, "ann", "too late"); !errors.Is(err, op.ErrConflict) {
		t.Errorf("a saga at its end is undone: %v", err)
	}
}

// TestUndoFindsOutFirst: nobody knows whether the payment has happened, so it is asked for with the same key, and then refunded.
func TestUndoFindsOutFirst(t *testing.T) {
	k := newClinic(t)
	k.start()
	k.work(1)
	k.correct(saga.Undo)
	k.err = nil
	k.work(3)
	k.want("undone", "reserve/do", "pay/do", "pay/do", "pay/undo", "reserve/undo")
}

func TestUndoBelievesTheCheck(t *testing.T) {
	k := newClinic(t)
	happened := false
	k.s.Compensatable[1].Check = func(context.Context, *saga.Call[order]) (bool, error) { return happened, nil }
	k.start()
	k.work(1)
	k.correct(saga.Undo)
	k.work(2)
	k.want("undone", "reserve/do", "pay/do", "reserve/undo")
}

// TestWhatAPersonSaysIsTrueOnce: the step had not happened when the person looked. Then it was tried again.
func TestWhatAPersonSaysIsTrueOnce(t *testing.T) {
	k := newClinic(t)
	happened := false
	k.s.Compensatable[1].Check = func(context.Context, *saga.Call[order]) (bool, error) { return happened, nil }
	k.start()
	k.work(1)
	k.correct(saga.NotHappened)
	k.work(1)
	k.want("unknown", "reserve/do", "pay/do", "pay/do")
	happened = true
	if n, err := queue.New(k.c, "saga/order").Retry(t.Context(), k.number()); n != 1 || err != nil { // which counts the attempts anew
		t.Fatal(n, err)
	}
	k.work(1)
	k.want("doing")
}

func (k *clinic) number() uint64 {
	j, _, err := queue.New(k.c, "saga/order").Find(k.t.Context(), "17")
	if err != nil {
		k.t.Fatal(err)
	}
	return j.Number
}

func TestASagaOverItsTimeTurnsRound(t *testing.T) {
	k := newClinic(t)
	k.s.Within = time.Nanosecond
	k.start()
	k.want("undone")
}

func TestAfterThePivotThereIsNoWayBack(t *testing.T) {
	k := newClinic(t)
	k.s.Retriable = []saga.Step[order]{{Name: "mail", Do: func(context.Context, *saga.Call[order]) error { return saga.Refused(errors.New("no such address")) }}}
	k.err = nil
	k.start()
	k.work(3)
	k.want("unknown", "reserve/do", "pay/do", "ship/do")
	if err := saga.Correct(t.Context(), k.c, "order", "17", saga.Undo, "ann", "because"); !errors.Is(err, op.ErrConflict) || !strings.Contains(err.Error(), "pivot") {
		t.Errorf("undone after the pivot: %v", err)
	}
	k.correct(saga.Happened)
	k.work(1)
	k.want("done")
}

// TestRetriableStepsAreTriedAgain: also if the saga has no other steps, a refusal does not end it.
func TestRetriableStepsAreTriedAgain(t *testing.T) {
	k := newClinic(t)
	err := saga.Refused(errors.New("no such address"))
	k.s.Compensatable, k.s.Pivot = nil, saga.Step[order]{}
	k.s.Retriable = []saga.Step[order]{{Name: "mail", Do: func(context.Context, *saga.Call[order]) error { return err }}}
	k.start()
	k.want("unknown")
	k.correct(saga.Retry)
	err = nil
	k.work(1)
	k.want("done")
}

func TestSagasThatCouldNotBeUndoneAreRefused(t *testing.T) {
	t.Parallel()
	do := func(context.Context, *saga.Call[order]) error { return nil }
	for want, s := range map[string]saga.Saga[order]{
		"is empty":             {},
		"are missing":          {Name: "s"},
		"has no Undo":          {Name: "s", Compensatable: []saga.Step[order]{{Name: "a", Do: do}}},
		"has no Do":            {Name: "s", Retriable: []saga.Step[order]{{Name: "a"}}},
		"has an Undo":          {Name: "s", Pivot: saga.Step[order]{Name: "a", Do: do, Undo: do}},
		"has no name of its":   {Name: "s", Retriable: []saga.Step[order]{{Name: "a", Do: do}, {Name: "a", Do: do}}},
		`pivot: "a" of the sa`: {Name: "s", Pivot: saga.Step[order]{Name: "a"}, Retriable: []saga.Step[order]{{Name: "b", Do: do}}},
	} {
		if err := s.Work(t.Context(), nil, queue.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// TestWorkersFinishSagas does a whole saga with the worker that programs use.
func TestWorkersFinishSagas(t *testing.T) {
	k := newClinic(t)
	k.err = nil
	if _, err := k.s.Start(t.Context(), k.c, "17", order{}); err != nil {
		t.Fatal(err)
	}
	if err := k.s.Work(t.Context(), k.c, queue.Options{UntilEmpty: true}); err != nil {
		t.Fatal(err)
	}
	k.want("done", "reserve/do", "pay/do", "ship/do")
	for r, err := range saga.List(t.Context(), k.c, "") {
		if err != nil || r.ID != "17" || r.Name != "order" || r.Stuck() {
			t.Errorf("%+v, %v", r, err)
		}
	}
}

// TestAStepThatWasStoppedMayHaveHappened: the worker ends in the middle of the step, because its program is replaced by a new version.
func TestAStepThatWasStoppedMayHaveHappened(t *testing.T) {
	k := newClinic(t)
	ctx, stop := context.WithCancel(t.Context())
	k.s.Compensatable[0].Do = func(ctx context.Context, _ *saga.Call[order]) error {
		stop()
		<-ctx.Done()
		return ctx.Err()
	}
	if _, err := k.s.Start(t.Context(), k.c, "17", order{}); err != nil {
		t.Fatal(err)
	}
	if err := k.s.Work(ctx, k.c, queue.Options{Grace: time.Nanosecond}); err != nil {
		t.Fatal(err)
	}
	k.want("unknown")
}

// TestACorrectionRemembersEarlierAttempts: the payment may have happened, so it is asked for again, and refunded.
func TestACorrectionRemembersEarlierAttempts(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(*clinic){
		"tried again after a person had looked": func(k *clinic) {
			k.correct(saga.NotHappened)
			k.work(1)
		},
		"attempts counted anew": func(k *clinic) {
			if _, err := queue.New(k.c, "saga/order").Retry(k.t.Context(), k.number()); err != nil {
				k.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newClinic(t)
			k.start()
			k.work(1)
			before(k)
			k.calls, k.err = nil, nil
			k.want("unknown")
			k.correct(saga.Undo)
			k.work(3)
			k.want("undone", "pay/do", "pay/undo", "reserve/undo")
		})
	}
}
