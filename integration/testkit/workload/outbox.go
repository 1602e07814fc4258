package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// OutboxWatch emits events with changes, and checks what consumers get.
type OutboxWatch struct {
	t    *testing.T
	keys int
	said int // events so far: each has its number as the body

	mu      sync.Mutex
	busy    map[string]bool
	sure    map[string]map[string]uint64 // by key and body: the numbers of events that were acknowledged
	refused map[string]bool              // bodies of events that were not
	handled map[string]bool              // bodies
	last    map[string]lastEvent         // by key
	repeats int
}

type lastEvent struct {
	number uint64
	body   string
}

func NewOutboxWatch(t *testing.T, keys int) *OutboxWatch {
	return &OutboxWatch{
		t: t, keys: keys, busy: map[string]bool{}, sure: map[string]map[string]uint64{}, refused: map[string]bool{}, handled: map[string]bool{}, last: map[string]lastEvent{},
	}
}

// Emit changes a key, with an event that says so.
func (w *OutboxWatch) Emit(cl *client.Client, random *rand.Rand) {
	key := fmt.Sprintf("order %d", random.IntN(w.keys))
	w.mu.Lock()
	if w.busy[key] {
		w.mu.Unlock()
		return
	}
	w.busy[key] = true
	w.said++
	body := strconv.Itoa(w.said)
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	res, err := cl.Txn(ctx, client.Txn{Then: []client.Op{client.SetOp(key, []byte(body), client.Protected()), client.EmitOp("orders", key, []byte(body))}})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.busy[key] = false
	switch {
	case !Failed(w.t, err):
		if w.sure[key] == nil {
			w.sure[key] = map[string]uint64{}
		}
		w.sure[key][body] = uint64(res.Results[1].Number)
	case !errors.Is(err, client.ErrUnknownOutcome):
		w.refused[body] = true
	}
}

var errNotNow = errors.New("not now")

// Handle gets an event. It fails now and then, and may take long.
func (w *OutboxWatch) Handle(id, key, body string, random *rand.Rand, longest time.Duration) error {
	_, text, _ := strings.Cut(id, "-")
	number, err := strconv.ParseUint(text, 10, 64)
	w.mu.Lock()
	if err != nil || w.refused[body] {
		w.t.Errorf("event %s (%s) of %q was refused when it was emitted, %v", id, body, key, err)
	}
	for earlier, n := range w.sure[key] {
		if n < number && !w.handled[earlier] {
			w.t.Errorf("event %s of %q comes before event %d was handled", id, key, n)
		}
	}
	dice := random.IntN(100)
	pause := time.Duration(random.Int64N(int64(longest)))
	w.mu.Unlock()
	if dice < 5 {
		return errNotNow
	}
	if dice < 10 {
		time.Sleep(pause)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.handled[body] {
		w.repeats++
	}
	w.handled[body] = true
	if number > w.last[key].number {
		w.last[key] = lastEvent{number, body}
	}
	return nil
}

// Consume handles events for a while.
func (w *OutboxWatch) Consume(cl *client.Client, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(1+random.IntN(5000))*time.Millisecond)
	defer cancel()
	err := cl.OutboxAt("orders").Consume(ctx, "mail", func(_ context.Context, e client.OutboxEvent) error {
		return w.Handle(e.ID, e.Key, string(e.Body), random, 2*time.Second)
	}, client.ConsumeLease(time.Second), client.ConsumeWorkers(3))
	Failed(w.t, err)
}

// Check reads the rest of the outbox, and looks whether anything is missing.
func (w *OutboxWatch) Check(cl *client.Client) (events int) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	random := rand.New(rand.NewPCG(1, 1))
	rest := func(_ context.Context, e client.OutboxEvent) error {
		if e.Missed > 0 {
			w.t.Errorf("%d events before %s are gone", e.Missed, e.ID)
		}
		return w.Handle(e.ID, e.Key, string(e.Body), random, time.Millisecond)
	}
	if err := cl.OutboxAt("orders").Consume(ctx, "mail", rest, client.UntilEmpty()); err != nil {
		w.t.Errorf("reading the rest: %v", err)
	}
	for key, sure := range w.sure {
		for body, number := range sure {
			events++
			if !w.handled[body] {
				w.t.Errorf("event %d of %q was never delivered", number, key)
			}
		}
	}
	for key, last := range w.last {
		if v, err := cl.Get(ctx, key); err != nil || string(v.Bytes) != last.body {
			w.t.Errorf("%q is %q, %v; its last event says %s", key, v.Bytes, err, last.body)
		}
	}
	w.t.Logf("%d events, %d of them acknowledged, %d delivered again", len(w.handled), events, w.repeats)
	if events < 20 || w.repeats == 0 {
		w.t.Error("that proves little")
	}
	return events
}
