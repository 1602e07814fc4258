package consensus

import (
	"context"
	"errors"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// blankSnapshot is a snapshot of so many zeros.
type blankSnapshot int64

func (blankSnapshot) Release() {}

// Persist writes the state as a state machine does, some at a time.
func (s blankSnapshot) Persist(sink raft.SnapshotSink) error {
	part := make([]byte, 64<<10)
	for left := int64(s); left > 0; left -= int64(len(part)) {
		if _, err := sink.Write(part[:min(left, int64(len(part)))]); err != nil {
			return err
		}
	}
	return sink.Close()
}

// countingSink counts what is written.
type countingSink struct {
	written int64
	closed  bool
}

func (s *countingSink) Write(b []byte) (int, error) { s.written += int64(len(b)); return len(b), nil }
func (s *countingSink) Close() error                { s.closed = true; return nil }
func (s *countingSink) Cancel() error               { return nil }
func (s *countingSink) ID() string                  { return "" }

// paceCase are snapshots that are written at once.
type paceCase struct {
	states  []int64
	logRate int64 // bytes/s by which the replay cost grows
	urgent  bool  // the first snapshot
}

const testMoveRate = 8 * leastPace

// write returns how long that takes.
func (c paceCase) write(ctx context.Context, t *testing.T) (took time.Duration, err error) {
	t.Helper()
	p := snapshotPace{hurried: func() int64 { return testMoveRate }}
	p.logs.perSecond()
	var wg sync.WaitGroup
	errs := make([]error, len(c.states))
	start := time.Now()
	for i, state := range c.states {
		wg.Go(func() {
			var sink countingSink
			errs[i] = p.persist(ctx, blankSnapshot(state), state, &sink, func() bool { return c.urgent && i == 0 })
			if errs[i] == nil && (sink.written != state || !sink.closed) {
				t.Errorf("%d bytes written of %d, closed: %v", sink.written, state, sink.closed)
			}
		})
	}
	logging, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for tasks.Pause(logging, 10*time.Millisecond) {
			p.logs.add(c.logRate / 100)
		}
	}()
	wg.Wait()
	return time.Since(start), errors.Join(errs...)
}

func TestSnapshotsKeepAheadOfTheLog(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		paceCase
		seconds float64
	}{
		"a small one waits for nothing":   {paceCase{states: []int64{60 << 10}}, 0},
		"a large one takes its time":      {paceCase{states: []int64{300 * leastPace}}, 300},
		"four share the pace":             {paceCase{states: []int64{leastPace, leastPace, leastPace, leastPace}}, 4},
		"a growing log speeds it up":      {paceCase{states: []int64{400 * leastPace}, logRate: 5 * leastPace}, 21},
		"an urgent one hurries the other": {paceCase{states: []int64{19 * testMoveRate, testMoveRate}, urgent: true}, 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				took, err := tc.write(t.Context(), t)
				if err != nil || math.Abs(took.Seconds()-tc.seconds) > tc.seconds/20 {
					t.Errorf("it took %v, with the error %v; want %v s", took, err, tc.seconds)
				}
			})
		})
	}
}

func TestAStoppingReplicaFinishesOnlyAShortSnapshot(t *testing.T) {
	t.Parallel()
	for state, want := range map[int64]error{longestRest: nil, 2 * longestRest: errStopping} {
		bubble.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			took, err := paceCase{states: []int64{state}}.write(ctx, t)
			if took != time.Second || !errors.Is(err, want) {
				t.Errorf("%d bytes took %v, with the error %v; want an end at the stop, with %v", state, took, err, want)
			}
		})
	}
}

// keepingSnapshot keeps a fixed amount of memory.
type keepingSnapshot struct {
	blankSnapshot
	bytes int64
}

func (s keepingSnapshot) Preserved() int64 { return s.bytes }

func TestSnapshotsSpeedUpAsTheirMemoryRunsOut(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	for kept, want := range map[int64]int{0: size, 200: size, 300: size / 2, 800: size / 64, 801: 0} {
		p, paced := preserved{limit: 1600}, 0
		err := p.persist(keepingSnapshot{size, kept}, new(countingSink), func(n int) { paced += n })
		if err != nil || paced != want {
			t.Errorf("with %d bytes kept, the pace counts %d bytes, want %d; error %v", kept, paced, want, err)
		}
	}
}
