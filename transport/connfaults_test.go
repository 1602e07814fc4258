package transport

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// How a call ends when it gets no answer, by what it does and how far it came.
func TestOutcomeOfCallsWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	operations := []struct {
		op      op.Op
		changes bool
	}{
		{get("k"), false},
		{op.Stat{Key: []byte("k")}, false},
		{op.Get{Key: []byte("k"), Inspect: true}, false},
		{op.MGet{Keys: [][]byte{[]byte("k")}}, false},
		{op.Scan{Cursor: op.ScanCursor(0, nil), Limit: 1}, false},
		{op.Scan{Cursor: op.ScanCursor(0, nil), Limit: 1, Attached: true}, false},
		{txnop.GetTxn{}, false},
		{clusterop.Hello{}, false},
		{clusterop.ClusterMap{}, false},
		{clusterop.Status{}, false},
		{set("k", "v"), true},
		{op.Delete{Key: []byte("k")}, true},
		{op.Expire{Key: []byte("k")}, true},
		{op.Add{Key: []byte("k")}, true},
		{op.MSet{}, true},
		{op.MDelete{Keys: [][]byte{[]byte("k")}}, true},
		{txnop.Txn{}, true},
		{op.OpenSession{}, true},
		{op.OpenSession{Owner: 9}, true},
		{txnop.AbortTxn{}, true},
		{op.CloseSession{}, true},
		{txnop.Once{}, true},
		{txnop.Once{Rationed: true}, true},
		{clusterop.Transfer{}, true},
		{clusterop.SetConfig{}, true},
		{groupop.Sweep{Limit: 1}, true},
		{groupop.Configure{}, true},
		{txnop.Prepare{}, true},
		{txnop.Decide{}, true},
		{txnop.Finish{}, true},
		{txnop.Forget{}, true},
	}
	goodbye := func(k op.Kind) func(context.CancelFunc, *Conn, net.Conn) {
		return func(_ context.CancelFunc, _ *Conn, server net.Conn) {
			server.Write(appendResult(nil, kindGoodbye, 0, &op.Result{Err: &op.Error{Kind: k, Message: "so be it"}}))
		}
	}
	const overdue = "overdue"
	for _, tc := range []struct {
		name    string
		end     func(context.CancelFunc, *Conn, net.Conn)
		unknown bool  // whether a sent call's outcome is, if it changes something
		also    error // what the error matches besides
	}{
		{"cancelled", func(cancel context.CancelFunc, _ *Conn, _ net.Conn) { cancel() }, true, context.Canceled},
		{"deadline", func(context.CancelFunc, *Conn, net.Conn) { time.Sleep(time.Hour) }, true, context.DeadlineExceeded},
		{overdue, func(context.CancelFunc, *Conn, net.Conn) { time.Sleep(time.Second + patrolPause) }, true, context.DeadlineExceeded},
		{"server gone", func(_ context.CancelFunc, _ *Conn, server net.Conn) { server.Close() }, true, nil},
		{"closed here", func(_ context.CancelFunc, c *Conn, _ net.Conn) { c.Close() }, true, net.ErrClosed},
		{"garbage", func(_ context.CancelFunc, _ *Conn, server net.Conn) { server.Write(make([]byte, 99)) }, true, nil},
		{"answer to nobody", func(_ context.CancelFunc, _ *Conn, server net.Conn) {
			server.Write(appendResult(nil, kindResponse, 4711, &op.Result{}))
		}, true, nil},
		{"goodbye, all answered", goodbye(op.KindUnavailable), false, nil},
		{"goodbye for a bad frame", goodbye(op.KindInvalid), false, nil},
		{"goodbye, answers given up", goodbye(op.KindUnknown), true, nil},
	} {
		for _, o := range operations {
			t.Run(tc.name+"/"+o.op.Code().String(), func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					near, server := net.Pipe()
					cfg, err := ConnConfig{MaxInFlight: 1}.withDefaults()
					if err != nil {
						t.Fatal(err)
					}
					c := newConn(near, cfg)
					defer c.Close()
					defer server.Close()
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					var until time.Time
					if tc.name == overdue {
						until = time.Now().Add(time.Second)
					}
					do := func() <-chan error {
						ch := make(chan error, 1)
						go func() { _, err := c.DoUntil(ctx, until, &op.Request{Op: o.op}); ch <- err }()
						synctest.Wait()
						return ch
					}
					sent := do()
					if n, err := server.Read(make([]byte, 1000)); n == 0 || err != nil {
						t.Fatalf("the server read %d bytes, err %v", n, err)
					}
					queued := do()
					tc.end(cancel, c, server)
					check := func(which string, err error, unknown bool) {
						t.Helper()
						if got := errors.Is(err, op.ErrUnknownOutcome); got != unknown {
							t.Errorf("%s: %v; outcome unknown = %v, want %v", which, err, got, unknown)
						}
						if got := errors.Is(err, op.ErrUnavailable); got == unknown {
							t.Errorf("%s: %v; unavailable = %v, want %v", which, err, got, !unknown)
						}
						if errors.Is(err, op.ErrRefused) || (tc.also != nil && !errors.Is(err, tc.also)) {
							t.Errorf("%s: %v; want it to match %v, and not %v", which, err, tc.also, op.ErrRefused)
						}
					}
					check("sent", <-sent, tc.unknown && o.changes)
					check("queued", <-queued, false)
				})
			})
		}
	}
}

func TestServerThatStallsWithinAFrameIsLeft(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		near, server := net.Pipe()
		defer server.Close()
		c := dialConn(t, "", ConnConfig{
			FrameTimeout: time.Second,
			Dial:         func(context.Context, string, string) (net.Conn, error) { return near, nil },
		})
		call := doAsync(c, get("k"))
		if _, err := server.Read(make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // no frame has begun: the caller's context alone bounds this
		if err := c.Err(); err != nil {
			t.Fatalf("Err() = %v before a frame began", err)
		}
		answer := appendResult(nil, kindResponse, 1, &op.Result{Version: 1})
		server.Write(answer[:5])
		time.Sleep(2 * time.Second)
		<-c.Done()
		if got := <-call; !errors.Is(got.err, op.ErrUnavailable) {
			t.Errorf("the call: %v, want %v", got.err, op.ErrUnavailable)
		}
	})
}

func TestServerThatReadsNothingIsLeft(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		near, server := net.Pipe()
		defer server.Close()
		c := dialConn(t, "", ConnConfig{
			WriteTimeout: time.Second,
			Dial:         func(context.Context, string, string) (net.Conn, error) { return near, nil },
		})
		start, call := time.Now(), doAsync(c, set("k", "v"))
		if got := <-call; !errors.Is(got.err, op.ErrUnknownOutcome) {
			t.Errorf("the call: %v, want %v", got.err, op.ErrUnknownOutcome)
		}
		if took := time.Since(start); took != time.Second {
			t.Errorf("it took %v, want 1s", took)
		}
	})
}

func TestMalformedAnswerFailsItsCallOnly(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		near, server := net.Pipe()
		defer server.Close()
		c := dialConn(t, "", ConnConfig{Dial: func(context.Context, string, string) (net.Conn, error) { return near, nil }})
		answer := func(f []byte) outcome {
			call := doAsync(c, set("k", "v"))
			if _, err := server.Read(make([]byte, 1000)); err != nil {
				t.Fatal(err)
			}
			server.Write(f)
			return <-call
		}
		bad := append(begin(nil), 0xc1)
		seal(bad, kindResponse, 1)
		if got := answer(bad); !errors.Is(got.err, op.ErrUnknownOutcome) {
			t.Errorf("a write with a malformed answer: %v, want %v", got.err, op.ErrUnknownOutcome)
		}
		if got := answer(appendResult(nil, kindResponse, 2, &op.Result{Version: 2})); got.err != nil || got.res.Version != 2 {
			t.Errorf("the next call: %+v", got)
		}
	})
}

func TestDialFails(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	if _, err := Dial(t.Context(), l.Addr().String(), ConnConfig{}); !errors.Is(err, op.ErrUnavailable) {
		t.Errorf("Dial of a closed port: %v, want %v", err, op.ErrUnavailable)
	}
	if _, err := Dial(t.Context(), "", ConnConfig{MaxInFlight: -1}); err == nil || !strings.Contains(err.Error(), "MaxInFlight") {
		t.Errorf("Dial with MaxInFlight -1: %v, want an error that names it", err)
	}
	bubble.Test(t, func(t *testing.T) {
		hang := func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		_, err := Dial(t.Context(), "", ConnConfig{Dial: hang, DialTimeout: time.Second})
		if !errors.Is(err, op.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Dial that hangs: %v, want %v and %v", err, op.ErrUnavailable, context.DeadlineExceeded)
		}
	})
}
