package recipes

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// gateway is a payment service. It does what it is asked for, and its first answer gets lost.
type gateway struct {
	charges map[string]int // per order
	asked   int
}

func (g *gateway) charge(_ context.Context, _, order string) error {
	g.charges[order]++
	if g.asked++; g.asked == 1 {
		return context.DeadlineExceeded
	}
	return nil
}

func (g *gateway) hasCharged(_ context.Context, _, order string) (bool, error) {
	return g.charges[order] > 0, nil
}

// chargeNaively tries again after a timeout.
func chargeNaively(ctx context.Context, g *gateway, order string) (err error) {
	for range 3 {
		if err = g.charge(ctx, "", order); err == nil {
			break
		}
	}
	return err
}

// payments charges each order once. After a timeout, nobody knows whether the money has moved. So the next attempt asks the gateway first.
func payments(g *gateway) saga.Saga[string] {
	return saga.Saga[string]{Name: "payment", Pivot: saga.Step[string]{
		Name:    "charge",
		Timeout: 10 * time.Second,
		Do: func(ctx context.Context, c *saga.Call[string]) error {
			return g.charge(ctx, c.Key, *c.Data)
		},
		Check: func(ctx context.Context, c *saga.Call[string]) (happened bool, err error) {
			return g.hasCharged(ctx, c.Key, *c.Data)
		},
	}}
}

// statusOf is what the customer sees: doing, unknown, done or undone.
func statusOf(ctx context.Context, c *client.Client, payment string) (string, error) {
	p, err := saga.Find(ctx, c, "payment", payment)
	return p.Status(), err
}

func TestPayment(t *testing.T) {
	k := newKitchen(t)
	g := &gateway{charges: map[string]int{}}
	k.must(chargeNaively(t.Context(), g, "order 1"))
	if g.charges["order 1"] != 2 {
		t.Errorf("the usual code has charged %d times, want twice", g.charges["order 1"])
	}

	g = &gateway{charges: map[string]int{}}
	p := payments(g)
	for range 2 { // the customer clicks twice
		_, err := p.Start(t.Context(), k.c, "17", "order 1")
		k.must(err)
	}
	for _, want := range []string{"doing", "unknown", "done"} {
		if status, err := statusOf(t.Context(), k.c, "17"); status != want || err != nil {
			t.Errorf("the payment is %s, %v; want %s", status, err, want)
		}
		k.must(p.Work(t.Context(), k.c, queue.Options{UntilEmpty: true}))
		k.nodes.Advance(time.Minute) // the pause after an attempt
	}
	if g.charges["order 1"] != 1 {
		t.Errorf("charged %d times", g.charges["order 1"])
	}
	if _, err := statusOf(t.Context(), k.c, "18"); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("a payment that nobody has started: %v", err)
	}
}
