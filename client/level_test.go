package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

func TestLevelsAreReadAsWritten(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Level{
		"local": Local, "session": Session, "linearizable": Linearizable,
		"bounded=2s": Bounded(2 * time.Second), "bounded=1ms": Bounded(time.Millisecond), "bounded=1h0m0s": Bounded(time.Hour),
	} {
		got, err := ParseLevel(text)
		if err != nil || got != want || got.String() != text {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "Local", "stale", "bounded", "bounded=", "bounded=2", "bounded=0s", "bounded=-1s", "bounded=999us", "bounded=1h1ms", "session=3"} {
		if l, err := ParseLevel(text); !errors.Is(err, ErrRefused) {
			t.Errorf("%q: %v, %v; want a refusal", text, l, err)
		}
	}
}

// TestReadsAreOfTheLatestUnlessAskedOtherwise looks at every call that reads.
func TestReadsAreOfTheLatestUnlessAskedOtherwise(t *testing.T) {
	reads := map[string]func(context.Context, *Client) error{
		"Get":     func(ctx context.Context, c *Client) error { _, err := c.Get(ctx, "k"); return err },
		"Stat":    func(ctx context.Context, c *Client) error { _, err := c.Stat(ctx, "k"); return err },
		"Exists":  func(ctx context.Context, c *Client) error { _, err := c.Exists(ctx, "k"); return err },
		"TTL":     func(ctx context.Context, c *Client) error { _, err := c.TTL(ctx, "k"); return err },
		"GetMany": func(ctx context.Context, c *Client) error { _, err := c.GetMany(ctx, []string{"k"}); return err },
		"Scan": func(ctx context.Context, c *Client) error {
			for _, err := range c.Scan(ctx, "k") {
				return err
			}
			return nil
		},
	}
	bubble.Test(t, func(t *testing.T) {
		s := newRecorder(t)
		var got []op.Level
		s.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
			got = append(got, req.Level)
			return op.Result{Found: true, Items: []op.Item{{Key: []byte("k"), Found: true}}}, nil
		}
		for level, want := range map[Level]op.Level{0: op.Fresh, Local: op.Local} {
			c := s.client(t, Config{Read: level})
			for name, read := range reads {
				got = nil
				if err := read(t.Context(), c); err != nil || len(got) == 0 || slices.ContainsFunc(got, func(l op.Level) bool { return l != want }) {
					t.Errorf("%s of a client with level %v: read at %v, %v; want %v", name, level, got, err, want)
				}
			}
		}
	})
	if _, err := New(t.Context(), Config{Endpoints: []string{"h:1"}, Read: Bounded(0)}); !errors.Is(err, ErrRefused) {
		t.Errorf("a client that reads within no time: %v, want a refusal", err)
	}
}

func TestReadsCarryTheirLevel(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newRecorder(t)
		var got op.Request
		index := uint64(7)
		s.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
			got = *req
			return op.Result{Found: true, Index: index}, nil
		}
		c := s.client(t, Config{})
		read := func(level Level, wire op.Level, bound uint64) {
			t.Helper()
			if _, err := c.Get(t.Context(), "k", At(level)); err != nil || got.Level != wire || got.Bound != bound {
				t.Errorf("%v: sent %v with bound %d (%v), want %v with %d", level, got.Level, got.Bound, err, wire, bound)
			}
		}
		read(Session, op.Session, 0) // nothing has been seen
		read(Session, op.Session, 7) // what a read has shown
		index = 9
		if _, err := c.Set(t.Context(), "k", nil); err != nil || got.Level != op.Fresh || got.Bound != 0 {
			t.Errorf("a write: sent %v with bound %d (%v)", got.Level, got.Bound, err)
		}
		index = 3 // an older replica
		read(Local, op.Local, 0)
		read(Session, op.Session, 9) // what the write has shown, still
		read(Bounded(1500*time.Microsecond), op.Bounded, 1)
		read(Linearizable, op.Linearizable, 0)
	})
}

func TestLevelsOutOfBoundsAreRefused(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newRecorder(t)
		c := s.client(t, Config{})
		for _, level := range []Level{Bounded(0), Bounded(-time.Second), Bounded(time.Millisecond - 1), Bounded(time.Hour + time.Millisecond)} {
			if _, err := c.Get(t.Context(), "k", At(level)); !errors.Is(err, ErrRefused) {
				t.Errorf("err = %v, want %v", err, ErrRefused)
			}
		}
		if s.sent.Load() > 0 {
			t.Errorf("%d requests were sent all the same", s.sent.Load())
		}
	})
}
