package client_test

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/server"
)

const day = 24 * time.Hour

var polling = backoff.Backoff{Min: time.Millisecond, Max: 100 * time.Millisecond}

func emitAll(t *testing.T, o client.Outbox, prefix string, n int, opts ...client.WriteOption) {
	t.Helper()
	for i := range n {
		must[string](t)(o.Emit(t.Context(), prefix+strconv.Itoa(i), nil, opts...))
	}
}

// consumeAll returns how many events a group has handled.
func consumeAll(t *testing.T, o client.Outbox, group string) int {
	t.Helper()
	got := newReceiver()
	handle := func(_ context.Context, e client.OutboxEvent) error {
		if e.Missed > 0 {
			t.Errorf("%s has missed %d events before %s", group, e.Missed, e.ID)
		}
		got.take(e)
		return nil
	}
	if err := o.Consume(t.Context(), group, handle, client.UntilEmpty()); err != nil {
		t.Fatal(err)
	}
	return len(got.seen)
}

func awaitEvents(t *testing.T, o client.Outbox, want int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for try := 0; ; try++ {
		got := must[client.OutboxStatus](t)(o.Status(t.Context())).Events
		if got == want {
			return
		}
		if got < want || polling.Pause(ctx, try) != nil {
			t.Fatalf("the outbox has %d events; want %d", got, want)
		}
	}
}

func TestEventsWaitForEveryGroupAndThenGo(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Nodes: 3})
	orders, unread, expiring := c.OutboxAt("orders"), c.OutboxAt("unread"), c.OutboxAt("expiring")
	emitAll(t, orders, "first", 5)
	consumeAll(t, orders, "mail")
	consumeAll(t, orders, "stock")
	emitAll(t, orders, "second", 40) // in slots that the group stock has never taken
	consumeAll(t, orders, "mail")
	emitAll(t, unread, "k", 3)
	emitAll(t, expiring, "k", 2, client.WithTTL(client.DefaultKeep))
	emitAll(t, expiring, "long", 3, client.WithTTL(20*day))
	consumeAll(t, expiring, "mail")

	nodes.Advance(8 * day)
	awaitEvents(t, orders, 40)
	awaitEvents(t, expiring, 3)
	nodes.Advance(100 * day)
	if got := consumeAll(t, orders, "stock"); got != 40 {
		t.Errorf("after 108 days, the second group gets %d events; want 40", got)
	}
	if got := consumeAll(t, orders, "mail"); got != 0 {
		t.Errorf("the first group gets %d events again", got)
	}
	emitAll(t, orders, "young", 1)
	consumeAll(t, orders, "mail")
	consumeAll(t, orders, "stock")
	nodes.Advance(day)
	awaitEvents(t, orders, 1)
	awaitEvents(t, expiring, 0)
	if got := consumeAll(t, unread, "late"); got != 3 {
		t.Errorf("the first group of an outbox gets %d events; want 3", got)
	}
}

func TestForgetAndDrop(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	ctx, orders := t.Context(), c.OutboxAt("orders")
	emitAll(t, c.OutboxAt("orders2"), "k", 2)
	emitAll(t, orders, "first", 2)
	consumeAll(t, orders, "test")
	emitAll(t, orders, "second", 10)
	consumeAll(t, orders, "mail")
	trim := func(opts client.TrimOptions, want int64) {
		t.Helper()
		if got := must[int64](t)(orders.Trim(ctx, opts)); got != want {
			t.Errorf("Trim(%+v) removes %d events; want %d", opts, got, want)
		}
	}
	trim(client.TrimOptions{OlderThan: time.Hour}, 0)
	trim(client.TrimOptions{}, 2)
	if !must[bool](t)(orders.Forget(ctx, "test")) || must[bool](t)(orders.Forget(ctx, "test")) {
		t.Error("Forget does not tell whether the group existed")
	}
	if _, err := orders.Forget(ctx, ""); !errors.Is(err, client.ErrRefused) {
		t.Errorf("forgetting no group: %v", err)
	}
	trim(client.TrimOptions{}, 10)

	var many client.Txn // more than one operation removes
	for range op.MaxTxnOps {
		many.Then = append(many.Then, client.EmitOp("orders", "hot", nil))
	}
	for range 5000/op.MaxTxnOps + 1 {
		must[client.TxnResult](t)(c.Txn(ctx, many))
	}
	if !must[bool](t)(orders.Drop(ctx)) || must[bool](t)(orders.Drop(ctx)) {
		t.Error("Drop does not tell whether the outbox existed")
	}
	if s := must[client.OutboxStatus](t)(orders.Status(ctx)); s.Events != 0 || len(s.Groups) != 0 {
		t.Errorf("the dropped outbox has %+v", s)
	}
	awaitEvents(t, c.OutboxAt("orders2"), 2)
}

// TestHandledEventsMakeRoom: an outbox whose consumers keep up takes several times the cluster's memory.
func TestHandledEventsMakeRoom(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Groups: 1})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if err := direct.Of(c).SetConfig(ctx, "max-bytes", strconv.Itoa(op.MinMaxBytes)); err != nil {
		t.Fatal(err)
	}
	orders := c.OutboxAt("orders")
	body := make([]byte, op.MinMaxBytes/50)
	emitted, handled := 0, 0
	for try := 0; emitted < 200; {
		_, err := orders.Emit(ctx, strconv.Itoa(emitted%20), body)
		switch {
		case err == nil:
			emitted++
			try = 0
		case errors.Is(err, client.ErrOutOfMemory):
			handled += consumeAll(t, orders, "mail")
			try++
			if polling.Pause(ctx, try) != nil {
				t.Fatalf("event %d is refused, with %d handled: %v", emitted, handled, err)
			}
		default:
			t.Fatal(err)
		}
	}
	if handled == 0 || handled+consumeAll(t, orders, "mail") != emitted {
		t.Errorf("%d events were handled while the cluster was full, and not all of %d in the end", handled, emitted)
	}
}
