package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/server"
)

// receiver is what the consumers of a group do together.
type receiver struct {
	mu   sync.Mutex
	got  map[string][]string // bodies by key, as they were handled
	seen map[string]int      // by id: how often it came
}

func newReceiver() *receiver { return &receiver{got: map[string][]string{}, seen: map[string]int{}} }

func (r *receiver) take(e client.OutboxEvent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.got[e.Key] = append(r.got[e.Key], string(e.Body))
	r.seen[e.ID]++
}

// wantInOrder checks that n events of each of some keys were handled once each.
func (r *receiver) wantInOrder(t *testing.T, keys, n int) {
	t.Helper()
	for k := range keys {
		key := "order:" + strconv.Itoa(k)
		want := make([]string, n)
		for i := range want {
			want[i] = strconv.Itoa(i)
		}
		if got := strings.Join(r.got[key], " "); got != strings.Join(want, " ") {
			t.Errorf("the events of %s are %s; want %s", key, got, strings.Join(want, " "))
		}
	}
	for id, times := range r.seen {
		if times != 1 {
			t.Errorf("event %s was handled %d times", id, times)
		}
	}
}

func TestEachGroupGetsEveryEventInTheOrderOfItsKey(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Groups: 4})
	const keys, changes = 40, 25
	orders := c.OutboxAt("orders")
	var writers sync.WaitGroup
	for k := range keys {
		writers.Go(func() {
			key := "order:" + strconv.Itoa(k)
			for i := range changes {
				if _, err := c.Do(t.Context(), client.AddOp(key, 1), client.Emits("orders", []byte(strconv.Itoa(i)))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	mail, stock := newReceiver(), newReceiver()
	ctx, stop := context.WithCancel(t.Context())
	var consumers sync.WaitGroup
	for range 3 {
		consumers.Go(func() {
			if err := orders.Consume(ctx, "mail", func(_ context.Context, e client.OutboxEvent) error { mail.take(e); return nil }); !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	failed := map[string]bool{} // each event fails once
	err := orders.Consume(t.Context(), "stock", func(_ context.Context, e client.OutboxEvent) error {
		if len(failed) < 10 && !failed[e.ID] {
			failed[e.ID] = true
			return errors.New("try again")
		}
		if failed[e.ID] != (e.Failures == 1) {
			t.Errorf("event %s has failed %d times", e.ID, e.Failures)
		}
		stock.take(e)
		return nil
	}, client.UntilEmpty(), client.ConsumeWorkers(1))
	if err != nil {
		t.Error(err)
	}
	stock.wantInOrder(t, keys, changes)
	waitUntil(t, func() bool {
		mail.mu.Lock()
		defer mail.mu.Unlock()
		return len(mail.seen) == keys*changes
	})
	stop()
	consumers.Wait()
	mail.wantInOrder(t, keys, changes)
}

func TestATakeAmongSeveralGroupsReturnsAWholePage(t *testing.T) {
	t.Parallel()
	const events = 100
	_, c := startLocal(t, server.LocalConfig{Groups: 4})
	orders := c.OutboxAt("orders")
	for range events {
		must[string](t)(orders.Emit(t.Context(), "order:1", nil))
	}
	for _, want := range []int{events, 0} {
		batch := must[client.EventBatch](t)(orders.Take(t.Context(), "mail", op.MaxKeys, 0, time.Minute))
		if len(batch.Events) != want {
			t.Errorf("a take has %d events, want %d", len(batch.Events), want)
		}
	}
}

func TestOutboxesAreListedOnce(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Groups: 4})
	for i := range 40 { // parts in many slots
		for _, outbox := range []string{"orders", "orders-old", "{eu}stock"} {
			if _, err := c.Do(t.Context(), client.EmitOp(outbox, "key:"+strconv.Itoa(i), nil)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for prefix, want := range map[string]string{"": "orders orders-old {eu}stock", "{eu}": "{eu}stock", "orders": "orders orders-old", "order:": ""} {
		var names []string
		for name, err := range c.Outboxes(t.Context(), prefix) {
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, name)
		}
		if slices.Sort(names); strings.Join(names, " ") != want {
			t.Errorf("outboxes with the prefix %q: %q; want %s", prefix, names, want)
		}
	}
}

func TestAFullClusterDropsNoEvent(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Groups: 1})
	if err := direct.Of(c).SetConfig(t.Context(), "max-bytes", "1MiB"); err != nil {
		t.Fatal(err)
	}
	emitted := 0
	var err error
	for ; err == nil && emitted < 5000; emitted++ {
		size := max(1, 10_000>>(emitted/45)) // ever smaller, so that the last bytes are taken
		_, err = c.Txn(t.Context(), client.Txn{Then: []client.Op{client.EmitOp("orders", strconv.Itoa(emitted%100), make([]byte, size))}})
	}
	if !errors.Is(err, op.ErrOutOfMemory) {
		t.Fatalf("after %d events: %v, want a refusal", emitted, err)
	}
	r := newReceiver()
	take := func(_ context.Context, e client.OutboxEvent) error { r.take(e); return nil }
	if err := c.OutboxAt("orders").Consume(t.Context(), "all", take, client.UntilEmpty()); err != nil || len(r.seen) != emitted-1 {
		t.Errorf("%d of %d events have arrived: %v", len(r.seen), emitted-1, err)
	}
}

func TestAnEventHappensWithItsChange(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Groups: 4})
	emit := func(key, body string) client.Op { return client.EmitOp("orders", key, []byte(body)) }
	refused := client.Txn{If: []client.Compare{client.When("a", client.IfPresent())}, Then: []client.Op{client.SetOp("a", nil), emit("a", "never")}}
	if res := must[client.TxnResult](t)(c.Txn(t.Context(), refused)); res.Met {
		t.Error("the compare holds")
	}
	var both client.Txn // over all groups
	for i := range 20 {
		key := strconv.Itoa(i)
		both.Then = append(both.Then, client.SetOp(key, nil), emit(key, key+"a"), emit(key, key+"b"))
	}
	must[client.TxnResult](t)(c.Txn(t.Context(), both))
	r := newReceiver()
	if err := c.OutboxAt("orders").Consume(t.Context(), "all", func(_ context.Context, e client.OutboxEvent) error { r.take(e); return nil }, client.UntilEmpty()); err != nil {
		t.Fatal(err)
	}
	if len(r.seen) != 40 {
		t.Errorf("%d events, want 40", len(r.seen))
	}
	for i := range 20 {
		if got := fmt.Sprint(r.got[strconv.Itoa(i)]); got != fmt.Sprintf("[%da %db]", i, i) {
			t.Errorf("key %d has the events %s", i, got)
		}
	}
}

func TestEventsOfADeadConsumerGoToAnother(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{})
	orders := c.OutboxAt("orders")
	id := must[string](t)(orders.Emit(t.Context(), "a", []byte("1")))
	dies := must[*client.Client](t)(client.New(t.Context(), client.Config{Endpoints: nodes.Endpoints()}))
	ctx, stop := context.WithCancel(t.Context())
	var consumers sync.WaitGroup
	hangs, got := make(chan struct{}), make(chan client.OutboxEvent, 1)
	consumers.Go(func() {
		err := dies.OutboxAt("orders").Consume(ctx, "mail", func(ctx context.Context, _ client.OutboxEvent) error {
			close(hangs)
			<-ctx.Done()
			return ctx.Err()
		}, client.ConsumeLease(time.Hour))
		if !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("the consumer of a closed client: %v", err)
		}
	})
	<-hangs
	dies.Close()
	consumers.Go(func() {
		_ = orders.Consume(ctx, "mail", func(_ context.Context, e client.OutboxEvent) error { got <- e; return nil })
	})
	nodes.Advance(2 * time.Hour)
	if e := <-got; e.ID != id || string(e.Body) != "1" {
		t.Errorf("the other one gets %+v", e)
	}
	stop()
	consumers.Wait()
}

func TestAGroupIsToldWhatItHasMissed(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{})
	orders := c.OutboxAt("orders")
	for i := range 5 {
		must[string](t)(orders.Emit(t.Context(), "a", []byte(strconv.Itoa(i)), client.WithTTL(minute)))
	}
	nodes.Advance(2 * minute)
	must[string](t)(orders.Emit(t.Context(), "a", []byte("5")))
	must[string](t)(orders.Emit(t.Context(), "a", []byte("6")))
	missed := map[string]uint64{}
	if err := orders.Consume(t.Context(), "mail", func(_ context.Context, e client.OutboxEvent) error { missed[string(e.Body)] = e.Missed; return nil }, client.UntilEmpty()); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(missed) != "map[5:5 6:0]" {
		t.Errorf("missed before each event: %v", missed)
	}
}

func TestOutboxesRefuseBadInput(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	nothing := func(context.Context, client.OutboxEvent) error { return nil }
	long := strings.Repeat("x", outboxop.MaxOutboxName+1)
	for field, err := range map[string]error{
		"outbox: has a name of 0":   second(c.OutboxAt("").Emit(t.Context(), "a", nil)),
		"outbox: has a name of 201": second(c.OutboxAt(long).Emit(t.Context(), "a", nil)),
		"a zero byte":               second(c.OutboxAt("a\x00b").Emit(t.Context(), "a", nil)),
		"key: is empty":             second(c.OutboxAt("a").Emit(t.Context(), "", nil)),
		"keep":                      second(c.OutboxAt("a").Emit(t.Context(), "a", nil, client.WithTTL(31*24*time.Hour))),
		"group: has a name of 0":    c.OutboxAt("a").Consume(t.Context(), "", nothing),
		"lease: is 1ms":             c.OutboxAt("a").Consume(t.Context(), "g", nothing, client.ConsumeLease(time.Millisecond)),
		"event: has":                second(c.OutboxAt("a").Emit(t.Context(), "a", make([]byte, 17<<20))),
	} {
		if !errors.Is(err, client.ErrRefused) || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
}

func TestAnEventWaitsAsLongAsItsHandlerAsks(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	orders := c.OutboxAt("orders")
	if _, err := orders.Emit(t.Context(), "order:7", nil); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	err := orders.Consume(ctx, "mail", func(context.Context, client.OutboxEvent) error {
		return fmt.Errorf("sending: %w", &client.RetryError{Err: errors.New("too many requests"), After: time.Hour})
	}, client.OnTrouble(func(error) { stop() }))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if b, err := orders.Take(t.Context(), "mail", 1, 500*time.Millisecond, time.Minute); err != nil || len(b.Events) > 0 {
		t.Errorf("another consumer gets %+v, %v; want nothing", b.Events, err)
	}
}
