package jobs

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// TestACommandDoesTheJobsOfAQueue: the jobs are its input, and its exit code decides.
func TestACommandDoesTheJobsOfAQueue(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for _, body := range []string{"one", "two", "bad"} {
		if o := s.Run(t, "queue", "push", "mail", body, "--attempts", "2"); o.Code != 0 || len(o.Out) < 16 {
			t.Fatalf("push: %+v", o)
		}
	}
	if o := s.Run(t, "queue", "push", "mail", "later", "--delay", "1h"); o.Code != 0 {
		t.Fatal(o)
	}
	s.Run(t, "queue", "pause", "mail").Check(t, 0, "", "")
	s.Run(t, "queue", "work", "mail", "--until-empty", "--", "cat").Check(t, 0, "", "")
	s.Run(t, "queue", "resume", "mail").Check(t, 0, "", "")
	work := []string{"queue", "work", "mail", "--until-empty", "--pause", "0s", "--", "sh", "-c", `read -r job; echo "$job $RINGRAFT_ATTEMPT"; test "$job" != bad || { echo no such user >&2; exit 3; }`}
	s.Run(t, work...).Check(t, 0, "one 1\ntwo 1\nbad 1\nbad 2\n", "exit status 3: no such user")
	if o := s.Run(t, "queue", "dead", "mail"); !strings.Contains(o.Out, "exit status 3: no such user") {
		t.Errorf("dead jobs: %+v", o)
	}
	s.Run(t, "queue", "status", "-o", "json").Check(t, 0, `{"name":"mail","ready":0,"delayed":1,"claimed":0,"behind":0,"dead":1,"done":0,"paused":false}`+"\n", "")
	s.Run(t, "queue", "retry", "mail").Check(t, 0, "retried 1\n", "")
	s.Run(t, "queue", "push", "mail", "x", "--max-jobs", "2").Check(t, console.ExitCondition, "", "as many jobs as the sender allows")
	s.Run(t, "queue", "push", "mail", "x", "--priority", "101").Check(t, console.ExitUsage, "", "priority: is 101; it must lie between -100 and 100")
	s.Run(t, "queue", "push", "mail", "x", "--schedule", "nightly=0 3 * * 9").Check(t, console.ExitUsage, "", "schedule:")
	s.Run(t, "queue", "push", "mail", "x", "--schedule", "nightly=0 3 * * *").Check(t, 0, "", "")
	s.Run(t, "queue", "unschedule", "mail", "nightly").Check(t, 0, "", "")
	s.Run(t, "queue", "unschedule", "mail", "nightly").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, "queue", "drop", "mail").Check(t, 0, "", "")
	s.Run(t, "queue", "drop", "mail").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, "queue", "status").Check(t, 0, "NAME  READY  DELAYED  CLAIMED  BEHIND  DEAD  DONE  OLDEST\n", "")
}

func TestSagas(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	c, err := client.New(t.Context(), client.Config{Endpoints: s.Cluster.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	answer := errors.New("the gateway does not answer")
	order := saga.Saga[string]{
		Name: "order",
		Compensatable: []saga.Step[string]{{
			Name: "pay", Undo: saga.Nothing[string],
			Do: func(context.Context, *saga.Call[string]) error { return answer },
		}},
		Pivot: saga.Step[string]{Name: "ship", Do: func(context.Context, *saga.Call[string]) error { return nil }},
	}
	work := func() {
		never := func(int) time.Duration { return 24 * time.Hour }
		if err := order.Work(t.Context(), c, queue.Options{Name: "w1", UntilEmpty: true, Pause: never}); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range []string{"17", "18"} {
		if _, err := order.Start(t.Context(), c, id, "two chairs"); err != nil {
			t.Fatal(err)
		}
	}
	work()
	if o := s.Run(t, "saga", "list"); o.Code != console.ExitDone || strings.Count(o.Out, "unknown  pay") != 2 || !strings.Contains(o.Out, "does not answer") {
		t.Errorf("exit code %d, output %s", o.Code, o.Out)
	}
	s.Run(t, "saga", "list", "order", "--stuck").Check(t, console.ExitDone, "NAME  ID  STATUS  STEP  AGE  REASON\n", "")
	s.Run(t, "saga", "resolve", "order", "17", "happened").Check(t, console.ExitUsage, "", "--why")
	s.Run(t, "saga", "resolve", "order", "17", "perhaps", "--why", "x").Check(t, console.ExitUsage, "", "not-happened")
	s.Run(t, "saga", "resolve", "order", "17", "happened", "--why", "it is in their list", "--by", "ann").Check(t, console.ExitDone, "", "")
	s.Run(t, "saga", "undo", "order", "18", "--why", "the customer has called").Check(t, console.ExitDone, "", "")
	answer = nil
	work()
	s.Run(t, "saga", "undo", "order", "17", "--why", "too late").Check(t, console.ExitCondition, "", "at its end")
	s.Run(t, "saga", "retry", "order", "19").Check(t, console.ExitNotFound, "", "not found")
	for id, want := range map[string][]string{
		"17": {"done", "two chairs", "happened  ann", "it is in their list", "w1"},
		"18": {"undone", "the customer has called"},
	} {
		o := s.Run(t, "saga", "show", "order", id)
		for _, text := range want {
			if !strings.Contains(o.Out, text) {
				t.Errorf("%q is missing in %s", text, o.Out)
			}
		}
	}
	var doc saga.Document
	s.Run(t, "saga", "show", "order", "17", "-o", "json").Parse(t, &doc)
	if doc.Status != "done" || len(doc.State.Events) != 3 {
		t.Errorf("%+v", doc)
	}
}
