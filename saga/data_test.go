package saga_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// afterStep starts a saga with some JSON, and returns its data after a worker that knows only T has done a step.
func afterStep[T any](t *testing.T, start string, step func(*T)) string {
	t.Helper()
	_, c := startCluster(t)
	starter := saga.Saga[json.RawMessage]{Name: "order", Pivot: saga.Step[json.RawMessage]{Name: "pay", Do: saga.Nothing[json.RawMessage]}}
	if _, err := starter.Start(t.Context(), c, "17", json.RawMessage(start)); err != nil {
		t.Fatal(err)
	}
	worker := saga.Saga[T]{Name: "order", Pivot: saga.Step[T]{Name: "pay", Do: func(_ context.Context, call *saga.Call[T]) error {
		step(call.Data)
		return nil
	}}}
	if err := worker.Work(t.Context(), c, queue.Options{UntilEmpty: true}); err != nil {
		t.Fatal(err)
	}
	found, err := saga.Find(t.Context(), c, "order", "17")
	if err != nil || found.Status() != "done" {
		t.Fatalf("the saga is %+v, %v", found, err)
	}
	return string(found.State.Data)
}

func TestAStepKeepsTheDataThatItsWorkerDoesNotKnow(t *testing.T) {
	t.Parallel()
	type olderOrder struct {
		Paid    bool   `json:"paid"`
		Note    string `json:"note,omitempty"`
		Address struct {
			City string `json:"city"`
		} `json:"address"`
		Items []struct {
			Name string `json:"name"`
		} `json:"items"`
	}
	got := afterStep(t, `{"address":{"city":"Oslo","floor":3},"coupon":"X1","items":[{"name":"pen","size":2}],"note":"ring","paid":false}`, func(o *olderOrder) {
		o.Paid = true
		o.Note = ""
		o.Address.City = "Bergen"
	})
	if want := `{"address":{"city":"Bergen","floor":3},"coupon":"X1","items":[{"name":"pen","size":2}],"paid":true}`; got != want {
		t.Errorf("the data is %s; want %s", got, want)
	}
}

func TestAStepKeepsTheDigitsOfALargeNumber(t *testing.T) {
	t.Parallel()
	got := afterStep(t, `{"customer":9007199254740993}`, func(data *map[string]any) { (*data)["paid"] = true })
	if want := `{"customer":9007199254740993,"paid":true}`; got != want {
		t.Errorf("the data is %s; want %s", got, want)
	}
}

func TestAKeptFieldUndoesNoChange(t *testing.T) {
	t.Parallel()
	type order struct{ State string }
	got := afterStep(t, `{"state":"open"}`, func(o *order) { o.State = "paid" })
	if want := `{"State":"paid"}`; got != want {
		t.Errorf("the data is %s; want %s", got, want)
	}
}
