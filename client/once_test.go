package client_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server"
)

func TestReservations(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{})
	seats := []string{"seat:1", "seat:2", "seat:3"}
	alice := must[[]client.Reservation](t)(c.ReserveAll(t.Context(), seats[:2], minute, client.LockOwner("alice")))
	if _, err := c.ReserveAll(t.Context(), seats[1:], minute); !errors.Is(err, client.ErrBusy) {
		t.Errorf("a seat that is taken: %v", err)
	}
	bob := must[client.Reservation](t)(c.Reserve(t.Context(), seats[2], minute))
	if err := c.Confirm(t.Context(), alice, client.SetOp("order", []byte("alice"))); err != nil {
		t.Fatal(err)
	}
	nodes.Advance(minute)
	if err := c.Confirm(t.Context(), []client.Reservation{bob}, client.SetOp("order", []byte("bob"))); !errors.Is(err, client.ErrFenced) {
		t.Errorf("a reservation that has ended: %v", err)
	}
	if v := must[client.Value](t)(c.Get(t.Context(), "order")); string(v.Bytes) != "alice" {
		t.Errorf("the order is %q", v.Bytes)
	}
	if _, err := c.Reserve(t.Context(), seats[0], minute); !errors.Is(err, client.ErrBusy) {
		t.Errorf("a seat that was confirmed: %v", err)
	}
	must[client.Reservation](t)(c.Reserve(t.Context(), seats[2], minute))
	if err := c.Cancel(t.Context(), alice[0]); err != nil {
		t.Error(err)
	}
	must[client.Reservation](t)(c.Reserve(t.Context(), seats[0], minute))
	for range 3 {
		must[client.Reservation](t)(c.Reserve(t.Context(), "hall", minute, client.Units(3, 10)))
	}
	if _, err := c.Reserve(t.Context(), "hall", minute, client.Units(2, 10)); !errors.Is(err, client.ErrBusy) {
		t.Errorf("11 of 10 places: %v", err)
	}
}

// TestWorkIsDoneOnce: of many workers one gets the work, and its effects happen once.
func TestWorkIsDoneOnce(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Nodes: 3})
	var workers sync.WaitGroup
	var did atomic.Int64
	for range 16 {
		workers.Go(func() {
			for {
				w, err := c.Begin(t.Context(), "w", []byte("pay"), time.Hour)
				switch {
				case errors.Is(err, client.ErrBusy):
					continue
				case err != nil:
					t.Error(err)
				case w.Done:
					if string(w.Result) != "paid" {
						t.Errorf("the result is %q", w.Result)
					}
				case w.Again:
					t.Error("somebody has begun before and did not end")
				default:
					did.Add(1)
					if err := w.Complete(t.Context(), []byte("paid"), client.AddOp("payments", 1)); err != nil {
						t.Error(err)
					}
				}
				return
			}
		})
	}
	workers.Wait()
	if v := must[client.Value](t)(c.Get(t.Context(), "payments")); string(v.Bytes) != "1" || did.Load() != 1 {
		t.Errorf("%s payments by %d workers", v.Bytes, did.Load())
	}
	if _, err := c.Begin(t.Context(), "w", []byte("pay more"), time.Hour); !errors.Is(err, client.ErrOtherRequest) {
		t.Errorf("another request: %v", err)
	}
}

// Sessions take the memory of keys.
func TestARepeatKeepsNoLongResultInItsSession(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	const longest = 16<<10 - sha256.Size - 1 // the result that just fills the first read
	for _, size := range []int{longest - 1, longest, longest + 1, 1 << 20} {
		name := strconv.Itoa(size)
		result := cachevalue.Noise(1, size)
		work := must[*client.Work](t)(c.Begin(t.Context(), name, []byte("request"), time.Hour))
		if err := work.Complete(t.Context(), result); err != nil {
			t.Fatal(err)
		}
		repeat := must[*client.Work](t)(c.Begin(t.Context(), name, []byte("request"), time.Hour))
		if !repeat.Done || !bytes.Equal(repeat.Result, result) {
			t.Errorf("the repeat is done: %v, with %d bytes; want the result of %d", repeat.Done, len(repeat.Result), size)
		}
		if kept, limit := largestSessionBytes(t, c), int64(100<<10); kept > limit {
			t.Errorf("after a result of %d bytes, sessions have %d, want at most %d", size, kept, limit)
		}
		if _, err := c.Begin(t.Context(), name, []byte("another"), time.Hour); !errors.Is(err, client.ErrOtherRequest) {
			t.Errorf("another request: err = %v, want %v", err, client.ErrOtherRequest)
		}
	}
}

func largestSessionBytes(t *testing.T, c *client.Client) (most int64) {
	for _, node := range must[[]clusterop.NodeStatus](t)(direct.Of(c).Status(t.Context())) {
		for _, replica := range node.Replicas {
			most = max(most, replica.SessionBytes)
		}
	}
	return most
}

// A comparison of all pairs of these names takes minutes.
func TestARepeatedNameIsFoundAmongVeryMany(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	var seats []string
	for i := range op.MaxTxnKeys - 1 {
		seats = append(seats, "seat:"+strconv.Itoa(i))
	}
	_, err := c.ReserveAll(t.Context(), append(seats, "seat:7"), minute)
	if err == nil || !strings.Contains(err.Error(), `"seat:7" twice`) {
		t.Errorf("err = %v, want one that names the seat", err)
	}
}

func TestTheWorkOfADeadWorkerIsPassedOn(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{})
	begin := func() (*client.Work, error) {
		return c.Claim(t.Context(), "w", nil, time.Hour, client.LockTTL(minute))
	}
	dead := must[*client.Work](t)(begin())
	if _, err := begin(); !errors.Is(err, client.ErrBusy) {
		t.Errorf("a work that is being done: %v", err)
	}
	nodes.Advance(minute)
	next := must[*client.Work](t)(begin())
	if !next.Again || next.Token <= dead.Token {
		t.Errorf("%+v; want to be told that somebody began before", next)
	}
	if err := dead.Complete(t.Context(), nil, client.SetOp("k", nil)); !errors.Is(err, client.ErrFenced) {
		t.Errorf("the dead worker completes the work: %v", err)
	}
	if exists := must[bool](t)(c.Exists(t.Context(), "k")); exists {
		t.Error("its effect has happened")
	}
	if err := next.Fail(t.Context()); err != nil {
		t.Error(err)
	}
	if third := must[*client.Work](t)(begin()); third.Again || third.Done {
		t.Errorf("%+v after a failure; want a new work", third)
	}
}

func TestMessagesThatComeTwiceCountOnce(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	for i := range 3 {
		for _, id := range []string{"{n}1", "2"} { // in one group, and in several
			done, err := c.Once(t.Context(), "orders", id, time.Hour, client.Txn{Then: []client.Op{client.AddOp("{n}", 1)}})
			if err != nil || done != (i == 0) {
				t.Errorf("message %s, time %d: done now: %v, %v", id, i+1, done, err)
			}
		}
	}
	if v := must[client.Value](t)(c.Get(t.Context(), "{n}")); string(v.Bytes) != "2" {
		t.Errorf("%s messages count", v.Bytes)
	}
}

func TestRateLimits(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{})
	rate := client.Rate{Units: 10, Per: minute}
	l := c.Limiter("batches", rate, 5)
	for i := range 10 {
		if got := must[client.Taken](t)(c.Take(t.Context(), "one by one", 1, rate)); !got.OK || got.Left != int64(9-i) {
			t.Errorf("unit %d: %+v", i+1, got)
		}
		if got := must[client.Taken](t)(l.Take(t.Context())); !got.OK {
			t.Errorf("unit %d of a batch: %+v", i+1, got)
		}
	}
	refused := must[client.Taken](t)(c.Take(t.Context(), "one by one", 1, rate))
	if refused.OK || refused.Retry <= 0 || refused.Retry > minute/10 {
		t.Errorf("unit 11: %+v", refused)
	}
	if got := must[client.Taken](t)(l.Take(t.Context())); got.OK {
		t.Error("a batch over the limit")
	}
	nodes.Advance(refused.Retry)
	if got := must[client.Taken](t)(c.Take(t.Context(), "one by one", 1, rate)); !got.OK {
		t.Errorf("after %v: %+v", refused.Retry, got)
	}
	if _, err := c.Take(t.Context(), "x", 11, rate); !errors.Is(err, client.ErrRefused) {
		t.Errorf("more than can ever be there: %v", err)
	}
}

func TestWatches(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Nodes: 3})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, start, err := c.WatchBatch(ctx, "", 1, 0, client.WatchPrefix())
	if err != nil {
		t.Fatal(err)
	}
	must[uint64](t)(c.Set(ctx, "a", []byte("1")))
	must[uint64](t)(c.Set(ctx, "a", []byte("2"), client.WithTTL(minute)))
	must[bool](t)(c.Delete(ctx, "a"))
	must[uint64](t)(c.Set(ctx, "a", nil))
	must[uint64](t)(c.Set(ctx, "a", make([]byte, 2000), client.WithTTL(minute)))
	if err := c.Persist(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	must[uint64](t)(c.Set(ctx, "b", []byte("x"), client.WithTTL(minute)))
	nodes.Advance(minute)
	want := []string{"set 1", "set 2", "deleted ", "set ", "set large", "ttl "}
	cursor, wantB := start, []string{"set x", "expired "}
	for len(want)+len(wantB) > 0 { // with a new watch for each event
		for e, err := range c.Watch(ctx, "", client.WatchPrefix(), client.WatchFrom(cursor)) {
			if err != nil {
				t.Fatal(err)
			}
			got := e.Why + " " + string(e.Value.Bytes)
			if e.Large {
				got += "large"
			}
			next := &want
			if e.Key == "b" {
				next = &wantB
			}
			if len(*next) == 0 || got != (*next)[0] {
				t.Fatalf("%s: %q, want %q", e.Key, got, *next)
			}
			*next = (*next)[1:]
			cursor = e.Cursor()
			break
		}
	}
	v := must[client.Value](t)(c.Get(ctx, "a"))
	must[uint64](t)(c.Set(ctx, "a", []byte("newer")))
	for e, err := range c.Watch(ctx, "a", client.WatchAfter(v.Version)) {
		if err != nil || string(e.Value.Bytes) != "newer" || e.Value.Version != v.Version+1 {
			t.Errorf("after version %d: %+v, %v", v.Version, e, err)
		}
		break
	}
	must[bool](t)(c.Delete(ctx, "a"))
	var seen []string
	for e, err := range c.Watch(ctx, "a", client.WatchAfter(v.Version)) {
		if err != nil {
			t.Fatal(err)
		}
		if seen = append(seen, e.Why); len(seen) == 2 {
			break
		}
		must[uint64](t)(c.Set(ctx, "a", nil))
	}
	if !slices.Equal(seen, []string{"deleted", "set"}) {
		t.Errorf("after a deletion: %q", seen)
	}
	var held atomic.Int64
	for e, err := range c.Watch(ctx, "", client.WatchPrefix(), client.WatchFrom(start), client.WatchMemory(func(bytes int) { held.Add(int64(bytes)) })) {
		if err != nil || held.Load() <= int64(len(e.Value.Bytes)) {
			t.Errorf("%d bytes are held with %+v, %v", held.Load(), e, err)
		}
		break
	}
	if n := held.Load(); n != 0 {
		t.Errorf("%d bytes are held after a watch", n)
	}
	for _, err := range c.Watch(ctx, "a", client.WatchFrom("x")) {
		if !errors.Is(err, client.ErrRefused) {
			t.Errorf("a cursor that is none: %v", err)
		}
	}
}
