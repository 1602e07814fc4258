package recipes

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// saveNaively stores an order, and then sends its event.
func saveNaively(ctx context.Context, c *client.Client, id string, send func(id string) error) error {
	if _, err := c.Set(ctx, "order:"+id, []byte("paid")); err != nil {
		return err
	}
	return send(id)
}

// save stores an order together with its event: both or none.
func save(ctx context.Context, c *client.Client, id string) error {
	_, err := c.Do(ctx, client.SetOp("order:"+id, []byte("paid"), client.Protected()), client.Emits("orders", []byte("paid")))
	return err
}

// passOn sends each event to the warehouse, in sequence per order. An event is redelivered if deliver fails, or if this process
// dies before the cluster knows the outcome.
func passOn(ctx context.Context, c *client.Client, deliver func(context.Context, client.OutboxEvent) error) error {
	return c.OutboxAt("orders").Consume(ctx, "warehouse", deliver, client.UntilEmpty())
}

// reserveStock counts each order once, however often its event comes.
func reserveStock(ctx context.Context, c *client.Client, e client.OutboxEvent) error {
	_, err := c.Once(ctx, "orders", e.ID, 30*24*time.Hour, client.Txn{Then: []client.Op{client.AddOp("reserved", 1)}})
	return err
}

func TestOrderEvents(t *testing.T) {
	k := newKitchen(t)
	const orders = 20
	errDeploy := errors.New("a deploy ends the process here")
	heard := 0
	for i := range orders {
		err := saveNaively(t.Context(), k.c, strconv.Itoa(i), func(string) error {
			if i%5 == 0 {
				return errDeploy
			}
			heard++
			return nil
		})
		if err != nil && !errors.Is(err, errDeploy) {
			t.Fatal(err)
		}
	}
	if heard == orders {
		t.Error("the usual code has lost no event")
	}

	for i := range orders {
		k.must(save(t.Context(), k.c, strconv.Itoa(i)))
	}
	var calls atomic.Int64
	k.must(passOn(t.Context(), k.c, func(ctx context.Context, e client.OutboxEvent) error {
		if err := reserveStock(ctx, k.c, e); err != nil {
			return err
		}
		if e.Failures == 0 && e.Key < "order:15" {
			return errDeploy // after the effect, and before the cluster knows of it
		}
		calls.Add(1)
		return nil
	}))
	k.want("reserved", strconv.Itoa(orders))
	if calls.Load() != orders {
		t.Errorf("%d events were passed on, want %d", calls.Load(), orders)
	}
}
