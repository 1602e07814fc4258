package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server"
)

const minute = time.Minute

func TestThoseWhoWaitGetTheLockInTheirOrder(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String(), Nodes: 3})
	long := client.LockTTL(time.Hour)
	first := must[*client.Lock](t)(c.Lock(t.Context(), "l", long))
	got := make(chan *client.Lock)
	for i := range 5 {
		go func() {
			l, err := c.Lock(t.Context(), "l", client.LockOwner(fmt.Sprint(i)), long)
			if err != nil {
				t.Error(err)
			}
			got <- l
		}()
		waitUntil(t, func() bool { return len(must[[]client.Holder](t)(c.Holders(t.Context(), "l"))) == i+2 })
	}
	last := first
	for i := range 5 {
		if err := last.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		next := <-got
		if holder := must[client.Holder](t)(c.Holder(t.Context(), "l")); holder.Owner != fmt.Sprint(i) || holder.Token != next.Token() || next.Token() <= last.Token() {
			t.Errorf("%q holds the lock with token %d; want %d with one over %d", holder.Owner, holder.Token, i, last.Token())
		}
		last = next
	}
	if err := last.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
	if n := nodes.Served(op.CodeRenew); n != 0 {
		t.Errorf("%d entries to ask for the lock; want it to come with the one that gives it back", n)
	}
}

// waitUntil returns when a condition holds that others bring about.
func waitUntil(t *testing.T, holds func() bool) {
	t.Helper()
	for !holds() {
		if t.Context().Err() != nil {
			t.Fatal(t.Context().Err())
		}
		time.Sleep(time.Millisecond)
	}
}

func TestAnOldTokenFreesAndExtendsNothing(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	old := must[client.Grant](t)(c.Acquire(t.Context(), "l", client.LockTTL(minute)))
	nodes.Advance(minute)
	for what, err := range map[string]error{
		"extending a lock that nobody has":  c.Renew(t.Context(), "l", old.Token, minute),
		"giving back a lock that has ended": c.Release(t.Context(), "l", old.Token),
	} {
		if !errors.Is(err, client.ErrFenced) {
			t.Errorf("%s: %v", what, err)
		}
	}
	newer := must[client.Grant](t)(c.Acquire(t.Context(), "l", client.LockTTL(minute), client.LockOwner("new")))
	for range 2 {
		if err := c.Release(t.Context(), "l", old.Token); !errors.Is(err, client.ErrFenced) {
			t.Errorf("giving back the newer lock: %v", err)
		}
	}
	if holder := must[client.Holder](t)(c.Holder(t.Context(), "l")); holder.Token != newer.Token || newer.Token <= old.Token {
		t.Errorf("%+v holds the lock, want token %d", holder, newer.Token)
	}
	var busy *client.BusyError
	if _, err := c.Lock(t.Context(), "l", client.LockWait(0)); !errors.As(err, &busy) || busy.Owner != "new" || busy.Token != newer.Token || busy.TTL <= 0 {
		t.Errorf("a busy lock: %v, %+v", err, busy)
	}
}

// TestLocksAndWatchesGoOnAtOtherNodes, whichever node stops.
func TestLocksAndWatchesGoOnAtOtherNodes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := server.NewLocal(t, server.LocalConfig{Slots: testhash.Hash().String(), Nodes: 3})
	c := connectTo(t, nodes, client.Config{})
	held := must[*client.Lock](t)(c.Lock(t.Context(), "l", client.LockTTL(minute)))
	got := make(chan *client.Lock)
	go func() {
		l, err := c.Lock(t.Context(), "l")
		if err != nil {
			t.Error(err)
		}
		got <- l
	}()
	waitUntil(t, func() bool { return len(must[[]client.Holder](t)(c.Holders(t.Context(), "l"))) == 2 })
	must[uint64](t)(c.Set(t.Context(), "k", []byte("0")))
	i := 0
	for e, err := range c.Watch(t.Context(), "k", client.WatchAfter(0)) {
		if err != nil || string(e.Value.Bytes) != strconv.Itoa(i) {
			t.Fatalf("%+v, %v; want %d", e, err, i)
		}
		if i++; i > 3 {
			break
		}
		id := "n" + strconv.Itoa(i)
		nodes.Stop(id)
		must[uint64](t)(c.Set(t.Context(), "k", strconv.AppendInt(nil, int64(i), 10)))
		nodes.Start(id)
	}
	if err := held.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
	if next := <-got; next != nil {
		if err := next.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

// TestTheClusterRefusesALateHolder, wherever it writes.
func TestTheClusterRefusesALateHolder(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	keys := []string{"{l}same slot", "a", "b", "c", "d"}
	set := func(c *client.Client, key, value string) error {
		_, err := c.Set(t.Context(), key, []byte(value))
		return err
	}
	first := must[client.Grant](t)(c.Acquire(t.Context(), "l", client.LockTTL(minute)))
	old := c.UnderToken("l", first.Token)
	for _, key := range keys {
		if err := set(old, key, "old"); err != nil {
			t.Fatalf("%s: %v", key, err)
		}
	}
	nodes.Advance(minute)
	l := must[*client.Lock](t)(c.Lock(t.Context(), "l", client.LockTTL(minute)))
	under := c.Under(l)
	for _, key := range keys {
		if err := set(under, key, "new"); err != nil {
			t.Fatalf("%s: %v", key, err)
		}
	}
	txn := client.Txn{}
	for _, key := range keys {
		txn.Then = append(txn.Then, client.SetOp(key, []byte("late")))
	}
	for what, do := range map[string]func() error{
		"set":                    func() error { return set(old, "a", "late") },
		"set in the lock's slot": func() error { return set(old, keys[0], "late") },
		"add":                    func() error { _, err := old.Add(t.Context(), "b", 1); return err },
		"get":                    func() error { _, err := old.Get(t.Context(), "c"); return err },
		"transaction":            func() error { _, err := old.Txn(t.Context(), txn); return err },
		"many":                   func() error { _, err := old.SetMany(t.Context(), []client.Pair{{Key: "a"}, {Key: "b"}}); return err },
		"update":                 func() error { _, _, err := old.Update(t.Context(), "d", late); return err },
		"update of several":      func() error { _, _, err := old.UpdateMany(t.Context(), []string{"d"}, lateMany); return err },
		"a new slot":             func() error { return set(old, "never written", "late") },
	} {
		if err := do(); !errors.Is(err, client.ErrFenced) || !errors.Is(err, client.ErrRefused) {
			t.Errorf("%s: %v, want it fenced", what, err)
		}
	}
	for _, key := range keys {
		if v := must[client.Value](t)(c.Get(t.Context(), key)); string(v.Bytes) != "new" {
			t.Errorf("%s has the value %q", key, v.Bytes)
		}
	}
	res := must[client.TxnResult](t)(under.Txn(t.Context(), txn))
	if !res.Met || len(res.Results) != len(keys) || !res.Results[0].Found {
		t.Errorf("the holder's transaction: %+v", res)
	}
	if _, _, err := under.UpdateMany(t.Context(), []string{"d"}, lateMany); err != nil {
		t.Errorf("the holder's update: %v", err)
	}
	if err := l.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
}

// late and lateMany decide for the value "late", whatever they read.
func late(client.Value, bool) ([]byte, error) { return []byte("late"), nil }

func lateMany(old map[string]client.Value) (pairs []client.Pair, err error) {
	for key := range old {
		pairs = append(pairs, client.Pair{Key: key, Value: []byte("late")})
	}
	return pairs, nil
}

func TestWhoeverStopsWaitingLeavesNoPlace(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	l := must[*client.Lock](t)(c.Lock(t.Context(), "l"))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := c.Lock(ctx, "l")
		ended <- err
	}()
	queued := func(n int) func() bool {
		return func() bool { return len(must[[]client.Holder](t)(c.Holders(t.Context(), "l"))) == n }
	}
	waitUntil(t, queued(2))
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("a wait that was cancelled: %v", err)
	}
	waitUntil(t, queued(1))
	if _, err := c.Lock(t.Context(), "l", client.LockWait(time.Millisecond)); !errors.Is(err, client.ErrBusy) {
		t.Errorf("a short wait: %v", err)
	}
	if err := errors.Join(l.Unlock(t.Context()), l.Unlock(t.Context())); err != nil {
		t.Error(err)
	}
	if !queued(0)() {
		t.Error("somebody still has the lock")
	}
}

// TestAWaiterIsToldThatItsPlaceHasEnded, as after a pause of its process, and does not wait on in vain.
func TestAWaiterIsToldThatItsPlaceHasEnded(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	must[client.Grant](t)(c.Acquire(t.Context(), "l", client.LockTTL(time.Hour)))
	ended := make(chan error)
	go func() {
		_, err := c.Lock(t.Context(), "l", client.LockTTL(3*time.Second))
		ended <- err
	}()
	waitUntil(t, func() bool { return len(must[[]client.Holder](t)(c.Holders(t.Context(), "l"))) == 2 })
	nodes.Advance(minute)
	if err := <-ended; !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "the place in the queue") {
		t.Errorf("%v; want to be told that the place has ended", err)
	}
	if n := nodes.Served(op.CodeRelease); n != 0 {
		t.Error("it has tried on, and then given back a place that was gone")
	}
}

// TestACancelThatMeetsTheGrant leaves a lock that the caller has, or that is free.
func TestACancelThatMeetsTheGrant(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	for i := range 200 {
		first := must[*client.Lock](t)(c.Lock(t.Context(), "l"))
		ctx, cancel := context.WithCancel(t.Context())
		got := make(chan *client.Lock)
		go func() {
			l, _ := c.Lock(ctx, "l")
			got <- l
		}()
		waitUntil(t, func() bool { return len(must[[]client.Holder](t)(c.Holders(t.Context(), "l"))) == 2 })
		go func() {
			time.Sleep(time.Duration(i) * time.Microsecond)
			cancel()
		}()
		err := first.Unlock(t.Context())
		if next := <-got; next != nil {
			err = errors.Join(err, next.Unlock(t.Context()))
		}
		if holder := must[client.Holder](t)(c.Holder(t.Context(), "l")); err != nil || holder.Token != 0 {
			t.Fatalf("%v, and %+v has the lock; want it free", err, holder)
		}
	}
}

// TestALockWhoseAnswerIsLostIsGivenBack: its caller has given up and does not know that it has the lock.
func TestALockWhoseAnswerIsLostIsGivenBack(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	ctx := newDeadline(t.Context())
	var lost atomic.Int64
	nodes.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() != op.CodeAcquire || ctx.Err() != nil {
			return nil
		}
		if lost.Add(1) == 2 {
			ctx.pass()
		}
		return &proxy.Fault{Cut: true}
	})
	if _, err := c.Lock(ctx, "l"); !errors.Is(err, client.ErrUnknownOutcome) {
		t.Fatal(err)
	}
	if holder := must[client.Holder](t)(c.Holder(t.Context(), "l")); holder.Token != 0 {
		t.Errorf("%+v still has the lock", holder)
	}
}

func TestTheHolderLearnsThatTheLockIsLost(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	err := c.WithLock(t.Context(), "l", func(ctx context.Context, l *client.Lock) error {
		nodes.Advance(minute) // as if the process had been paused
		<-ctx.Done()
		<-l.Lost()
		return context.Cause(ctx)
	}, client.LockTTL(100*time.Millisecond))
	if !errors.Is(err, client.ErrFenced) {
		t.Errorf("%v, want it fenced", err)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// TestABrokenLockIsAnEvent of the cluster, with its name and token, and in the log of a node. A break that comes too late is not.
func TestABrokenLockIsAnEvent(t *testing.T) {
	t.Parallel()
	broken := make(chan string, 10)
	log := writerFunc(func(line []byte) (int, error) {
		if bytes.Contains(line, []byte("lock broken")) {
			broken <- string(line)
		}
		return len(line), nil
	})
	_, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String(), Logger: slog.New(slog.NewTextHandler(log, nil))})
	g := must[client.Grant](t)(c.Acquire(t.Context(), "l", client.LockTTL(minute)))
	for i, want := range []error{nil, client.ErrFenced} {
		if err := c.Break(t.Context(), "l", g.Token); !errors.Is(err, want) {
			t.Errorf("break %d: %v, want %v", i+1, err, want)
		}
	}
	if line := <-broken; !strings.Contains(line, fmt.Sprintf("lock=l token=%d", g.Token)) || len(broken) > 0 {
		t.Errorf("%d more broken locks after %s", len(broken), line)
	}
	events, err := direct.Of(c).History(t.Context(), 0)
	events = slices.DeleteFunc(events, func(e placement.Event) bool { return e.Kind != placement.LockBroken })
	if want := fmt.Sprintf(`the lock "l" was taken from its holder, token %d`, g.Token); err != nil || len(events) != 1 || events[0].String() != want {
		t.Errorf("the events are %v, %v; want %s", events, err, want)
	}
}

func TestBadLocksAreRefusedWithTheField(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	l := must[*client.Lock](t)(c.Lock(t.Context(), "l", client.LockOwner("me")))
	now := client.LockWait(0)
	for field, err := range map[string]error{
		"ttl":   second(c.Lock(t.Context(), "x", client.LockTTL(0))),
		"ttl ":  second(c.Lock(t.Context(), "x", client.LockTTL(9*time.Millisecond))),
		"ttl  ": second(c.Lock(t.Context(), "x", client.LockTTL(1000*time.Hour))),
		"name":  second(c.Lock(t.Context(), strings.Repeat("x", 4097))),
		"name ": second(c.Lock(t.Context(), "")),
		"units": second(c.Lock(t.Context(), "x", client.Units(4, 3))),
		"of":    second(c.Lock(t.Context(), "x", client.Units(1, 0))),
		"owner": second(c.Lock(t.Context(), "l", client.LockOwner("me"))),
		"token": c.Release(t.Context(), "l", 0),
		"lock":  second(c.Under(l).GetMany(t.Context(), []string{"a"})),
		"lock ": second(c.UnderToken("other", 1).Under(l).Set(t.Context(), "a", nil)),
		"lock  ": func() (err error) {
			for _, err = range c.Under(l).Scan(t.Context(), "") {
			}
			return err
		}(),

		"ttl   ":    c.Renew(t.Context(), "l", l.Token(), -1),
		"ttl    ":   c.Renew(t.Context(), "l", l.Token(), time.Microsecond),
		"ttl     ":  second(c.LockAll(t.Context(), []string{"x", "y"}, client.LockTTL(0))),
		"ttl      ": second(c.Begin(t.Context(), "w", nil, time.Hour, client.LockTTL(0))),
		"keep":      second(c.Begin(t.Context(), "w", nil, 0)),
		"name  ":    second(c.Begin(t.Context(), "", nil, time.Hour)),
		"name   ":   second(c.ReserveAll(t.Context(), []string{"x", strings.Repeat("x", 4097)}, minute)),
		"of ":       second(c.ReserveAll(t.Context(), []string{"l"}, minute, client.Units(1, 99))),
		"of  ":      second(c.ReserveAll(t.Context(), []string{"l", "x", "y", "z"}, minute, client.Units(1, 99))),
		"owner ":    second(c.Lock(t.Context(), "l", client.LockOwner("me"), now)),
	} {
		var refused *op.Error
		if !errors.As(err, &refused) || !errors.Is(err, client.ErrRefused) || refused.Field != strings.TrimSpace(field) {
			t.Errorf("%s: %v", field, err)
		}
	}
	for held, err := range c.Locks(t.Context(), "") {
		if err != nil || held.Name != "l" {
			t.Errorf("a refused call has left the lock %q, %v", held.Name, err)
		}
	}
	if held := must[[]client.Holder](t)(c.Holders(t.Context(), "l")); len(held) != 1 {
		t.Errorf("%+v; want one holder", held)
	}
	if err := l.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
}

func second[T any](_ T, err error) error { return err }
