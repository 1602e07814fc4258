package caller

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// TestCallsEndInTime, whatever they wait for, and whoever limits them.
func TestCallsEndInTime(t *testing.T) {
	const limit = 300 * time.Millisecond
	for name, tc := range map[string]struct {
		prepare func(*stage)
		call    func(context.Context, *Caller) error
		outcome error
	}{
		"a read for its answer":    {func(s *stage) { s.follow(silence) }, get, op.ErrUnavailable},
		"a write for its answer":   {func(s *stage) { s.follow(silence) }, set, op.ErrUnknownOutcome},
		"a read for busy nodes":    {func(s *stage) { s.follow(busy) }, get, op.ErrUnavailable},
		"a write for its session":  {func(s *stage) { s.opening = time.Hour }, set, op.ErrUnavailable},
		"a read for a connection":  {mute, get, op.ErrUnavailable},
		"a write for a connection": {mute, set, op.ErrUnavailable},
	} {
		for _, byContext := range []bool{false, true} {
			name, cfg := name+", by RequestTimeout", Config{RequestTimeout: limit}
			if byContext {
				name, cfg = name+", by its context", Config{}
			}
			t.Run(name, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					s := newStage(t)
					c := s.caller(t, cfg)
					tc.prepare(s)
					ctx, begun := t.Context(), time.Now()
					if byContext {
						limited, cancel := context.WithTimeout(ctx, limit)
						defer cancel()
						ctx = limited
					}
					if err := tc.call(ctx, c); !errors.Is(err, tc.outcome) || !errors.Is(err, context.DeadlineExceeded) {
						t.Errorf("err = %v, want %v by the deadline", err, tc.outcome)
					}
					if took := time.Since(begun); took != limit {
						t.Errorf("it ended after %v, want %v", took, limit)
					}
				})
			})
		}
	}
}

// mute leaves the stage without connections and with nodes that do not answer.
func mute(s *stage) {
	for _, node := range []string{"n1", "n2", "n3"} {
		s.set(s.mute, node, true)
		for _, c := range s.open(node) {
			c.Close()
		}
	}
}

// TestWaitingForAnothersSessionEndsInTime: who goes on to open one himself has not the
// time of a whole call for it.
func TestWaitingForAnothersSessionEndsInTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.opening = time.Hour
		c := s.caller(t, Config{RequestTimeout: 3 * time.Second})
		var wg sync.WaitGroup
		for range 3 {
			wg.Go(func() {
				begun := time.Now()
				if err := set(t.Context(), c); !errors.Is(err, op.ErrUnavailable) {
					t.Errorf("err = %v, want %v", err, op.ErrUnavailable)
				}
				if took := time.Since(begun); took != 3*time.Second {
					t.Errorf("it ended after %v, want 3 s", took)
				}
			})
			time.Sleep(time.Second)
		}
		wg.Wait()
	})
}

// TestAnAttemptHasItsTimeAfterWaits: what opening a session took is not taken from it.
func TestAnAttemptHasItsTimeAfterWaits(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.opening = 400 * time.Millisecond
		s.follow(func(ctx context.Context, o op.Op) (op.Result, error) {
			select {
			case <-time.After(400 * time.Millisecond):
				return done(ctx, o)
			case <-ctx.Done():
				return silence(ctx, o)
			}
		})
		c := s.caller(t, Config{AttemptTimeout: 500 * time.Millisecond})
		if err := set(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if asked := s.trail(); len(asked) != 1 {
			t.Errorf("asked %v, want one node", asked)
		}
	})
}

// TestAWaitAtASilentNodeGoesOnElsewhere, after the time for which the node may have nothing to tell.
func TestAWaitAtASilentNodeGoesOnElsewhere(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(silence, done)
		c := s.caller(t, Config{RequestTimeout: time.Minute})
		begun := time.Now()
		if err := do(t.Context(), c, lockop.Place{Name: []byte("l"), Token: 1, Wait: op.MaxWait}); err != nil {
			t.Fatal(err)
		}
		if took, asked := time.Since(begun), s.trail(); len(asked) != 2 || asked[0] == asked[1] || took < op.MaxWait*time.Millisecond || took > 2*op.MaxWait*time.Millisecond {
			t.Errorf("asked %v in %v", asked, took)
		}
	})
}

// TestLargeWritesAreSentOnce: a second copy would slow down the first one further.
func TestLargeWritesAreSentOnce(t *testing.T) {
	key, value := []byte("k"), make([]byte, op.MaxValueLimit)
	for _, o := range []op.Op{
		op.Set{Key: key, Value: value},
		op.MSet{Pairs: []op.Pair{{Key: key, Value: value}}},
		txnop.Series{Ops: []op.Op{op.Set{Key: key, Value: value}}},
		txnop.Fenced{Name: key, Token: 1, Op: op.Set{Key: key, Value: value}},
	} {
		bubble.Test(t, func(t *testing.T) {
			s := newStage(t)
			s.follow(func(ctx context.Context, o op.Op) (op.Result, error) {
				select {
				case <-time.After(1500 * time.Millisecond):
					return done(ctx, o)
				case <-ctx.Done():
					return silence(ctx, o)
				}
			})
			err := do(t.Context(), s.caller(t, Config{}), o)
			if asked := s.trail(); err != nil || len(asked) != 1 {
				t.Errorf("%s: asked %v: %v; want one attempt", o.Code(), asked, err)
			}
		})
	}
}
