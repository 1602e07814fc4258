package recipes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// partner is somebody else who does things for us, once for each key. On the way to him, or back, our process may die.
type partner struct {
	done    map[string]string // by key
	closed  bool              // the carrier takes no parcels
	passes  int               // ways so far
	fatal   int               // the way on which the process dies
	process func()            // ends the process
}

func (p *partner) way() error {
	if p.passes++; p.passes == p.fatal {
		p.process()
		return errors.New("the process is dead")
	}
	return nil
}

func (p *partner) do(_ context.Context, key, what string) error {
	if err := p.way(); err != nil {
		return err
	}
	p.done[key] = what
	return p.way()
}

// buyNaively does one step after the other.
func buyNaively(ctx context.Context, c *client.Client, p *partner, order string) error {
	if _, err := c.Add(ctx, "stock", -1, client.AtLeast(0)); err != nil {
		return err
	}
	if err := p.do(ctx, order+"/pay", "pay"); err != nil {
		return err
	}
	return p.do(ctx, order+"/ship", "ship")
}

// orders takes a piece out of the stock, has the customer pay, and ships. If the carrier refuses, the money goes back, and so does the
// piece. Partners get a key, so that they recognize a repeat.
func orders(p *partner) saga.Saga[string] {
	ask := func(what string) func(context.Context, *saga.Call[string]) error {
		return func(ctx context.Context, c *saga.Call[string]) error { return p.do(ctx, c.Key, what) }
	}
	return saga.Saga[string]{
		Name: "order",
		Compensatable: []saga.Step[string]{
			{Name: "reserve", Do: take(-1, "reserved"), Undo: take(1, "cancelled")},
			{Name: "pay", Do: ask("pay"), Undo: ask("refund")},
		},
		Pivot: saga.Step[string]{Name: "ship", Do: func(ctx context.Context, c *saga.Call[string]) error {
			if p.closed {
				return saga.Refused(errors.New("the carrier is closed"))
			}
			return p.do(ctx, c.Key, "ship")
		}},
		Retriable: []saga.Step[string]{{Name: "tell", Do: take(0, "shipped")}},
	}
}

// take changes the stock and the order in one step with the saga: exactly once. If the stock is empty, the saga is undone.
func take(pieces int64, state string) func(context.Context, *saga.Call[string]) error {
	return func(_ context.Context, c *saga.Call[string]) error {
		c.Then(client.AddOp("stock", pieces, client.AtLeast(0)), client.SetOp("order/"+c.ID, []byte(state), client.Protected()))
		return nil
	}
}

func TestOrder(t *testing.T) {
	k := newKitchen(t)
	k.set("stock", "1")
	k.workUntilDead(func(c *client.Client, die func()) error {
		return buyNaively(t.Context(), c, &partner{done: map[string]string{}, fatal: 1, process: die}, "1")
	})
	k.want("stock", "0") // the usual code has lost a piece, and nobody has paid

	for _, closed := range []bool{false, true} {
		stock, state, want := "0", "shipped", []string{"pay", "ship"}
		if closed {
			stock, state, want = "1", "cancelled", []string{"pay", "refund"}
		}
		for fatal := 1; fatal <= 2*len(want)+1; fatal++ { // the last one is never reached
			k.set("stock", "1")
			p := &partner{done: map[string]string{}, closed: closed, fatal: fatal}
			id := fmt.Sprint(closed, fatal)
			_, err := orders(p).Start(t.Context(), k.c, id, "")
			k.must(err)
			for range 2 { // workers
				k.workUntilDead(func(c *client.Client, die func()) error {
					p.process = die
					return orders(p).Work(t.Context(), c, queue.Options{UntilEmpty: true})
				})
			}
			k.want("stock", stock)
			k.want("order/"+id, state)
			if done := slices.Sorted(maps.Values(p.done)); !slices.Equal(done, want) {
				t.Errorf("killed on way %d: %v, want %v", fatal, done, want)
			}
			if ways := 2 * len(want); (p.passes > ways) != (fatal <= ways) {
				t.Errorf("killed on way %d: there were %d ways", fatal, p.passes)
			}
		}
	}
}
