package caller

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
)

func noMajority(context.Context, op.Op) (op.Result, error) {
	return op.Fail(&op.Error{Kind: op.KindUnavailable, Epoch: 1, Message: "group 1 has no majority"}), nil
}

// cast gives n1, n2 and so on one reply each. The result changes them.
func (s *stage) cast(replies ...reply) (recast func(...reply)) {
	var current atomic.Pointer[[]reply]
	current.Store(&replies)
	s.answer = func(ctx context.Context, node string, req *op.Request) (op.Result, error) {
		return (*current.Load())[node[1]-'1'](ctx, req.Op)
	}
	return func(next ...reply) { current.Store(&next) }
}

func spanning(ctx context.Context, c *Caller) error {
	return asError(c.doSpanning(ctx, txnop.Txn{Then: []op.Op{op.Delete{Key: []byte("k")}}}, Options{}).Err)
}

func TestClientIsRefusedAtOnceWithoutAMajority(t *testing.T) {
	for name, replies := range map[string][]reply{
		"two are dead":   {notSent, notSent, noMajority, noMajority},
		"two are silent": {silence, noMajority, silence, noMajority},
		"all are dead":   {notSent, notSent, notSent, noMajority},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				s.cluster = s.cluster.WithNode(placement.Node{ID: "n4", Native: "n4:1", Peer: "n4:2", Incarnation: "n4"})
				recast := s.cast(done)
				c := s.caller(t, Config{})
				if err := add(t.Context(), c); err != nil { // opens the session
					t.Fatal(err)
				}
				recast(replies...)
				end := time.Now().Add(time.Second) // the first call waits once for each silent node
				for i, call := range []func(context.Context, *Caller) error{get, get, add, spanning} {
					err := call(t.Context(), c)
					if !errors.Is(err, op.ErrUnavailable) || !strings.Contains(err.Error(), "no majority") || time.Now().After(end) {
						t.Fatalf("call %d: %v, %v late", i, err, time.Since(end))
					}
				}
				recast(done, noMajority, noMajority, noMajority) // the witness does not notice
				time.Sleep(3 * time.Second)
				if err := add(t.Context(), c); err != nil {
					t.Errorf("after the outage: %v", err)
				}
			})
		})
	}
}

func TestClientDoesNotBelieveANodeThatIsCutOff(t *testing.T) {
	for _, call := range []func(context.Context, *Caller) error{get, add, spanning} {
		bubble.Test(t, func(t *testing.T) {
			s := newStage(t)
			s.cast(noMajority, notSent, done)
			if err := call(t.Context(), s.caller(t, Config{})); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRefusalSettlesNoUnknownOutcome(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.cast(lost, notSent, noMajority)
		if err := add(t.Context(), s.caller(t, Config{})); !errors.Is(err, op.ErrUnknownOutcome) {
			t.Errorf("err = %v, want an unknown outcome", err)
		}
	})
}

func TestLocksAndWaitsOutlastAnOutage(t *testing.T) {
	name := []byte("k")
	for _, o := range []op.Op{lockop.Renew{Name: name, Token: 1}, lockop.Acquire{Name: name, Wait: true}, op.Follow{Key: name, Wait: 1000}} {
		bubble.Test(t, func(t *testing.T) {
			s := newStage(t)
			recast := s.cast(notSent, notSent, noMajority)
			time.AfterFunc(2*time.Second, func() { recast(done, done, done) })
			if err := do(t.Context(), s.caller(t, Config{}), o); err != nil {
				t.Errorf("%s: %v", o.Code(), err)
			}
		})
	}
}

func TestALongTimeLimitOutlastsAnOutage(t *testing.T) {
	for name, call := range map[string]func(context.Context, *Caller) error{"read": get, "write": add, "transaction": spanning} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				recast := s.cast(notSent, notSent, noMajority)
				c := s.caller(t, Config{RequestTimeout: 20 * time.Second})
				err := call(t.Context(), c)
				if !errors.Is(err, op.ErrUnavailable) || !strings.Contains(err.Error(), "no majority") {
					t.Errorf("at the deadline: got %v, want the cause", err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				time.AfterFunc(30*time.Second, func() { recast(done, done, done) })
				if err := call(ctx, c); err != nil {
					t.Errorf("the outage ends before the deadline: got %v", err)
				}
			})
		})
	}
}
