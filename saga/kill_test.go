package saga_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

const lease = time.Minute

// order is what the steps of the test know.
type order struct {
	Payment string
	Parcel  string
}

var errKilled = errors.New("killed")

// world is everybody who takes part in an order. At one of its boundaries, which are before and after each effect, something happens.
type world struct {
	boundary int // that is next
	trouble  int // the boundary of the trouble
	kill     bool
	refuses  bool // the carrier

	effects map[string]int // how often something has happened
	answers map[string]string
}

// pass is a boundary: the worker dies there, or its connection does.
func (w *world) pass() error {
	w.boundary++
	if w.boundary-1 != w.trouble {
		return nil
	}
	if w.kill {
		panic(errKilled)
	}
	return errors.New("no answer")
}

// effect is a call of somebody who does each key once, or each call if there is no key.
func (w *world) effect(what, key string) (string, error) {
	if err := w.pass(); err != nil {
		return "", err
	}
	if key == "" || w.answers[key] == "" {
		w.effects[what]++
		w.answers[what+key] = fmt.Sprintf("%s number %d", what, w.effects[what])
		if key != "" {
			w.answers[key] = w.answers[what+key]
		}
	}
	return w.answers[what+key], w.pass()
}

// order returns a saga with each kind of step: changes of keys, a payment service that knows no keys but can be asked, and a carrier and a
// mail service that know keys.
func (w *world) order(name string) saga.Saga[order] {
	return saga.Saga[order]{
		Name: name,
		Compensatable: []saga.Step[order]{{
			Name: "reserve",
			Do: func(_ context.Context, c *saga.Call[order]) error {
				c.Then(client.AddOp(name+"/stock", -1, client.AtLeast(0)))
				return w.pass()
			},
			Undo: func(_ context.Context, c *saga.Call[order]) error {
				c.Then(client.AddOp(name+"/stock", 1))
				return w.pass()
			},
		}, {
			Name: "pay",
			Do: func(_ context.Context, c *saga.Call[order]) (err error) {
				c.Data.Payment, err = w.effect("charge", "")
				return err
			},
			Check: func(_ context.Context, c *saga.Call[order]) (bool, error) {
				c.Data.Payment = w.answers["charge"]
				return c.Data.Payment != "", w.pass()
			},
			Undo: func(_ context.Context, c *saga.Call[order]) error {
				_, err := w.effect("refund of "+c.Data.Payment, c.Key)
				return err
			},
		}},
		Pivot: saga.Step[order]{Name: "ship", Do: func(_ context.Context, c *saga.Call[order]) (err error) {
			if w.refuses {
				return saga.Refused(errors.Join(errors.New("no such street"), w.pass()))
			}
			c.Data.Parcel, err = w.effect("parcel", c.Key)
			return err
		}},
		Retriable: []saga.Step[order]{{Name: "mail", Do: func(_ context.Context, c *saga.Call[order]) error {
			_, err := w.effect("mail about "+c.Data.Parcel, c.Key)
			return err
		}}},
	}
}

// finish has one worker after the other do steps until the saga is at its end, and returns its last state.
func (w *world) finish(t *testing.T, nodes *proxy.Cluster, c *client.Client, s saga.Saga[order]) (end saga.State) {
	t.Helper()
	for worker := 1; worker < 50; worker++ {
		jobs, err := queue.New(c, "saga/"+s.Name).Claim(t.Context(), 1, lease, "w")
		if err != nil || len(jobs) != 1 {
			t.Fatalf("%d jobs, %v", len(jobs), err)
		}
		killed := false
		func() {
			defer func() { killed = recover() != nil }()
			end, err = s.Try(t.Context(), jobs[0], fmt.Sprint("worker ", worker))
		}()
		switch {
		case killed:
			nodes.Advance(lease)
		case err != nil:
			err = jobs[0].Settle(t.Context(), queue.Again(0, err.Error()))
		case end.Step == "":
			return end
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Fatalf("%s does not end", s.Name)
	return end
}

// TestASagaEndsWholeOrUndone: the worker dies, or hears nothing, before and after each single effect.
func TestASagaEndsWholeOrUndone(t *testing.T) {
	t.Parallel()
	nodes, c := startCluster(t)
	for _, refuses := range []bool{false, true} {
		for _, kill := range []bool{false, true} {
			boundaries := 1
			for trouble := 0; trouble <= boundaries; trouble++ {
				w := &world{trouble: trouble, kill: kill, refuses: refuses, effects: map[string]int{}, answers: map[string]string{}}
				s := w.order(fmt.Sprintf("order-%v-%v-%d", refuses, kill, trouble))
				if _, err := c.Set(t.Context(), s.Name+"/stock", []byte("1")); err != nil {
					t.Fatal(err)
				}
				if started, err := s.Start(t.Context(), c, "17", order{}); !started || err != nil {
					t.Fatalf("%v, %v", started, err)
				}
				end := w.finish(t, nodes, c, s)
				boundaries = w.boundary
				stock, want := "0", map[string]int{"charge": 1, "parcel": 1, "mail about parcel number 1": 1}
				if refuses {
					stock, want = "1", map[string]int{"charge": 1, "refund of charge number 1": 1}
				}
				left, err := c.Get(t.Context(), s.Name+"/stock")
				if err != nil || string(left.Bytes) != stock || !maps.Equal(w.effects, want) || end.Undoing != refuses {
					t.Errorf("%s: stock %s, %v, want %s; effects %v, want %v; events %v", s.Name, left.Bytes, err, stock, w.effects, want, end.Events)
				}
			}
			if boundaries < 7 {
				t.Errorf("only %d boundaries", boundaries)
			}
		}
	}
}

// TestWhatCannotHappenTurnsTheSagaRound: the stock is empty, and nothing was done before.
func TestWhatCannotHappenTurnsTheSagaRound(t *testing.T) {
	t.Parallel()
	nodes, c := startCluster(t)
	w := &world{trouble: -1, effects: map[string]int{}, answers: map[string]string{}}
	s := w.order("order")
	if _, err := s.Start(t.Context(), c, "17", order{}); err != nil {
		t.Fatal(err)
	}
	end := w.finish(t, nodes, c, s)
	if len(w.effects) > 0 || !end.Undoing || len(end.Events) != 1 || end.Events[0].What != "refused" || !strings.Contains(end.Events[0].Why, "cond") {
		t.Errorf("effects %v, end %+v", w.effects, end)
	}
	if started, err := s.Start(t.Context(), c, "17", order{}); started || err != nil {
		t.Errorf("the same saga starts again: %v, %v", started, err)
	}
}
