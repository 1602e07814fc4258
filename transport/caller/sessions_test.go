package caller

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// TestSessionAcknowledgesAllBelowTheLowestUnanswered, in whatever order answers come.
func TestSessionAcknowledgesAllBelowTheLowestUnanswered(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s := newSession(1)
		s.last = rapid.Uint64Range(0, 2*op.MaxUnacknowledged).Draw(t, "numbers given before")
		s.lowest = s.last + 1
		due := map[uint64]bool{}
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			if len(due) == 0 || rapid.Bool().Draw(t, "send") {
				place, _ := s.next()
				if want := lowest(due, place.sequence); place.acknowledged != want {
					t.Fatalf("number %d acknowledges below %d, want %d", place.sequence, place.acknowledged, want)
				}
				due[place.sequence] = true
				continue
			}
			for sequence := range due { // any
				s.acknowledge(sequence)
				delete(due, sequence)
				break
			}
		}
		for sequence := range due {
			s.acknowledge(sequence)
		}
		if !s.idle() || s.answered != (window{}) {
			t.Errorf("with none due, acknowledged below %d of %d, and answers remembered: %v", s.lowest, s.last, s.answered)
		}
	})
}

// lowest returns the least of due, and last if that is less.
func lowest(due map[uint64]bool, last uint64) uint64 {
	for sequence := range due {
		last = min(last, sequence)
	}
	return last
}

// TestOneOpeningServesAllWhoWait, and one that fails is the next one's to repeat.
func TestOneOpeningServesAllWhoWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := sessions{most: 1}
		var opened int
		open := func(ctx context.Context) (uint64, error) {
			opened++
			if opened == 1 {
				<-ctx.Done()
				return 0, ctx.Err()
			}
			time.Sleep(time.Second)
			return 42, nil
		}
		first, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go func() {
			if _, err := p.take(first, open); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the first: err = %v, want the deadline", err)
			}
		}()
		synctest.Wait()
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() {
				if place, err := p.take(t.Context(), open); err != nil || place.session.id != 42 {
					t.Errorf("place %+v, err = %v", place, err)
				}
			})
		}
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := p.take(short, open); !errors.Is(err, op.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("who waits too long: err = %v, want unavailable by the deadline", err)
		}
		wg.Wait()
		if opened != 2 {
			t.Errorf("opened %d times, want 2", opened)
		}
	})
}

// TestSessionsAreAddedUpToTheMost, one when all others are full; and one whose writes were
// given up makes room.
func TestSessionsAreAddedUpToTheMost(t *testing.T) {
	t.Parallel()
	p := sessions{most: 2}
	var opened uint64
	open := func(context.Context) (uint64, error) { opened++; return opened, nil }
	take := func() number {
		t.Helper()
		place, err := p.take(t.Context(), open)
		if err != nil {
			t.Fatal(err)
		}
		return place
	}
	if _, ok := p.try(); ok {
		t.Error("a number without a session")
	}
	first := take()
	for range 2*op.MaxUnacknowledged - 1 {
		take()
	}
	if opened != 2 {
		t.Errorf("%d sessions, want 2", opened)
	}
	if place := take(); place.session != nil {
		t.Errorf("number %d in session %d, want none", place.sequence, place.session.id)
	}
	first.session.acknowledge(first.sequence)
	if place, ok := p.try(); !ok || place.session != first.session {
		t.Errorf("a free number is not taken: %+v", place)
	}
	first.session.abandon()
	if place := take(); place.session == nil || place.session.id != 3 {
		t.Errorf("number %+v, want one in a third session", place)
	}
}

// BenchmarkNumbers numbers writes of which 256 are under way, and whose answers do not come
// in their order.
func BenchmarkNumbers(b *testing.B) {
	s := newSession(1)
	var places [256]number
	for i := range places {
		places[i], _ = s.next()
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		place := &places[i*37%len(places)]
		s.acknowledge(place.sequence)
		*place, _ = s.next()
	}
}
