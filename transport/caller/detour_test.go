package caller

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// followers lets n2 and n3 name n1, which answers as leader does, and counts the requests to relay.
func (s *stage) followers(leader reply) (relayed *atomic.Int64) {
	relayed = new(atomic.Int64)
	s.answer = func(ctx context.Context, node string, req *op.Request) (op.Result, error) {
		switch {
		case node == "n1":
			return leader(ctx, req.Op)
		case req.Relay:
			relayed.Add(1)
			return done(ctx, req.Op)
		}
		return wrongNode("n1")(ctx, req.Op)
	}
	return relayed
}

func TestOnlyNodesThatOfferItAreAskedToRelay(t *testing.T) {
	for relaying, want := range map[string]error{"n3": nil, "nobody": op.ErrUnavailable} {
		bubble.Test(t, func(t *testing.T) {
			s := newStage(t)
			s.relaying = relaying
			s.followers(done)
			c := s.caller(t, Config{})
			s.crash("n1")
			time.Sleep(time.Millisecond)
			if err := add(t.Context(), c); !errors.Is(err, want) {
				t.Errorf("%s relays: err = %v, want %v", relaying, err, want)
			}
			if trail := s.trail(); want == nil && trail[len(trail)-1] != relaying {
				t.Errorf("asked %v, want %s last", trail, relaying)
			}
		})
	}
}

func TestOneSlowAnswerCausesNoDetour(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.relaying = "n2"
		var asked atomic.Int64
		relayed := s.followers(func(ctx context.Context, o op.Op) (op.Result, error) {
			if asked.Add(1) == 1 {
				return silence(ctx, o)
			}
			return done(ctx, o)
		})
		if err := add(t.Context(), s.caller(t, Config{})); err != nil || relayed.Load() > 0 {
			t.Errorf("err = %v after %d relayed requests, want none", err, relayed.Load())
		}
	})
}

func TestAPathThatCarriesOnlyProbesIsAvoided(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.relaying = "n2"
		s.followers(silence)
		if err := add(t.Context(), s.caller(t, Config{})); err != nil {
			t.Error(err)
		}
	})
}
