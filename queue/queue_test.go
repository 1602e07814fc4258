package queue_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/server"
)

func start(t *testing.T) *client.Client {
	t.Helper()
	nodes := server.NewLocal(t, server.LocalConfig{Slots: testhash.Hash().String(), Nodes: 3})
	c, err := client.New(t.Context(), client.Config{Endpoints: nodes.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func claimOne(t *testing.T, q queue.Queue, lease time.Duration) *queue.Attempt {
	t.Helper()
	all := must[[]*queue.Attempt](t)(q.Claim(t.Context(), 1, lease, "w"))
	if len(all) != 1 {
		t.Fatalf("%d jobs, want 1", len(all))
	}
	return all[0]
}

// TestAJobAndItsEffectsAreOneStep: whoever has lost the job changes nothing, also in another group.
func TestAJobAndItsEffectsAreOneStep(t *testing.T) {
	t.Parallel()
	c := start(t)
	q := queue.New(c, "mail")
	pushed := must[queue.Pushed](t)(q.Push(t.Context(), queue.Job{Body: []byte("user 7"), ID: "once"}))
	if again := must[queue.Pushed](t)(q.Push(t.Context(), queue.Job{ID: "once"})); !again.Existed || again.Number != pushed.Number {
		t.Errorf("a second job with the same id: %+v, want %d again", again, pushed.Number)
	}
	late := claimOne(t, q, time.Millisecond)
	if string(late.Body) != "user 7" || late.Number != pushed.Number || late.Attempts != 1 {
		t.Errorf("got %+v", late)
	}
	next := claimOne(t, q, time.Minute)
	if next.Number != late.Number || next.Token <= late.Token || next.Attempts != 2 {
		t.Fatalf("after the lease: %+v, want the same job with a higher token than %d", next, late.Token)
	}
	for _, key := range []string{"a", "b", "c", "d"} { // in several groups
		if err := late.Settle(t.Context(), queue.Done(nil), client.AddOp(key, 1)); !errors.Is(err, queue.ErrLost) {
			t.Errorf("the late worker: %v, want %v", err, queue.ErrLost)
		}
		if there := must[bool](t)(c.Exists(t.Context(), key)); there {
			t.Errorf("the late worker has written %s", key)
		}
	}
	if err := next.Settle(t.Context(), queue.Done(nil), client.AddOp("a", 1), client.AddOp("b", 1), client.AddOp("c", 1)); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "b", "c"} {
		if v := must[client.Value](t)(c.Get(t.Context(), key)); string(v.Bytes) != "1" {
			t.Errorf("%s is %q, want 1", key, v.Bytes)
		}
	}
	if _, err := q.Limited(1).PushAll(t.Context(), make([]queue.Job, 2)); !errors.Is(err, queue.ErrFull) {
		t.Errorf("two jobs where one is allowed: %v, want %v", err, queue.ErrFull)
	}
}
