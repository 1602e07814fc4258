package caller

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/backoff"
)

func TestSilentLeaderIsDoubted(t *testing.T) {
	for name, tc := range map[string]struct {
		call    func(context.Context, *Caller) error
		outcome error
	}{
		"by a write, whose outcome is unknown": {set, op.ErrUnknownOutcome},
		"by a read":                            {get, op.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				s.follow(silence, done)
				c := s.caller(t, Config{AttemptTimeout: time.Second})
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if err := tc.call(ctx, c); !errors.Is(err, tc.outcome) || !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("err = %v, want %v by the deadline", err, tc.outcome)
				}
				if err := set(t.Context(), c); err != nil {
					t.Error(err)
				}
				if got, want := s.trail(), []string{"n1", "n2"}; !slices.Equal(got, want) {
					t.Errorf("asked %v, want %v", got, want)
				}
			})
		})
	}
}

// TestSilentLeaderIsNotFollowedThoughOthersNameIt: until they have elected another one, they
// are asked again and again, and the leader only once its patience is over.
func TestSilentLeaderIsNotFollowedThoughOthersNameIt(t *testing.T) {
	for name, call := range map[string]func(context.Context, *Caller) error{"write": add, "read": get} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				start := time.Now()
				s.answer = func(ctx context.Context, node string, req *op.Request) (op.Result, error) {
					switch elected := time.Since(start) >= 900*time.Millisecond; {
					case node == "n1":
						return silence(ctx, req.Op)
					case !elected:
						return op.Fail(&op.Error{Kind: op.KindWrongNode, Message: "n1 leads", Node: "n1"}), nil
					case node != "n3":
						return op.Fail(&op.Error{Kind: op.KindWrongNode, Message: "n3 leads", Node: "n3"}), nil
					}
					return op.Result{Found: true}, nil
				}
				if err := call(t.Context(), s.caller(t, Config{Backoff: backoff.Backoff{Max: 50 * time.Millisecond}})); err != nil {
					t.Fatal(err)
				}
				asked := 0
				for _, node := range s.trail() {
					if node == "n1" {
						asked++
					}
				}
				if took := time.Since(start); asked != 1 || took > time.Second {
					t.Errorf("it took %v and asked %v, want n1 once, and n3 at once when it leads", took, s.trail())
				}
			})
		})
	}
}

func TestLeaderIsRemembered(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(wrongNode("n3"), done)
		c := s.caller(t, Config{})
		for range 3 {
			if err := set(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
		if got, want := s.trail(), []string{"n1", "n3", "n3", "n3"}; !slices.Equal(got, want) {
			t.Errorf("asked %v, want %v", got, want)
		}
	})
}

func TestBusyLeaderStaysTheLeader(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(busy)
		c := s.caller(t, Config{Backoff: backoff.Backoff{Min: time.Hour, Max: time.Hour}})
		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Nanosecond)
			if err := set(ctx, c); !errors.Is(err, op.ErrUnavailable) {
				t.Errorf("err = %v, want %v", err, op.ErrUnavailable)
			}
			cancel()
		}
		if got, want := s.trail(), []string{"n1", "n1", "n1"}; !slices.Equal(got, want) {
			t.Errorf("asked %v, want %v", got, want)
		}
	})
}

func TestWhoServedIsTheLeader(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(busy, done)
		c := s.caller(t, Config{})
		for range 3 {
			if err := set(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
		if got, want := s.trail(), []string{"n1", "n2", "n2", "n2"}; !slices.Equal(got, want) {
			t.Errorf("asked %v, want %v", got, want)
		}
	})
}

func TestCancelledCallDoesNotDoubtTheLeader(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(silence, done)
		c := s.caller(t, Config{AttemptTimeout: time.Minute})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second/2, cancel)
		if err := set(ctx, c); !errors.Is(err, context.Canceled) {
			t.Errorf("err = %v, want canceled", err)
		}
		if err := set(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if got, want := s.trail(), []string{"n1", "n1"}; !slices.Equal(got, want) {
			t.Errorf("asked %v, want %v", got, want)
		}
	})
}

func TestCrashedLeaderIsPassedOver(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		c := s.caller(t, Config{})
		if err := set(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		s.crash("n1")
		synctest.Wait()
		start := time.Now()
		for range 3 {
			if err := set(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
		if got, want := s.trail(), []string{"n1", "n2", "n2", "n2"}; !slices.Equal(got, want) {
			t.Errorf("asked %v, want %v", got, want)
		}
		if waited := time.Since(start); waited > 0 {
			t.Errorf("it took %v", waited)
		}
	})
}
