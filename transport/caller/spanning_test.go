package caller

import (
	"context"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// TestTransactionsAreAbortedInTimeOnly: one that was sent long ago may have been
// committed and forgotten. Whoever had it aborted would repeat it.
func TestTransactionsAreAbortedInTimeOnly(t *testing.T) {
	for name, tc := range map[string]struct {
		sent    time.Duration // ago
		silent  bool          // nobody answers abort-txn
		outcome op.Outcome
		aborts  bool
	}{
		"just sent":                  {0, false, op.Aborted, true},
		"sent long ago":              {abortLimit, false, op.Undecided, false},
		"while nobody answers":       {0, true, op.Undecided, true},
		"and the limit is near then": {abortLimit - 2*time.Second, true, op.Undecided, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				sent := time.Now().Add(-tc.sent)
				aborts, last := 0, time.Time{}
				s.answer = func(ctx context.Context, _ string, req *op.Request) (op.Result, error) {
					switch {
					case req.Op.Code() != op.CodeAbortTxn:
						return op.Result{}, nil // undecided
					case tc.silent:
						s.mu.Lock()
						aborts, last = aborts+1, time.Now()
						s.mu.Unlock()
						return silence(ctx, req.Op)
					}
					aborts++
					return op.Result{Number: int64(op.Aborted)}, nil
				}
				c := s.caller(t, Config{})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if got := c.decision(ctx, make([]byte, op.TxnIDSize), 0, sent, nil); got != tc.outcome || aborts > 0 != tc.aborts {
					t.Errorf("outcome %v after %d requests to abort; want %v, and some: %v", got, aborts, tc.outcome, tc.aborts)
				}
				if late := last.Sub(sent); tc.silent && late >= abortLimit {
					t.Errorf("a request to abort was sent %v after the transaction", late)
				}
			})
		})
	}
}

// The fence behind the messages of a transaction needs that index.
func TestADecisionNotesItsIndex(t *testing.T) {
	for _, decides := range []op.Code{op.CodeGetTxn, op.CodeAbortTxn} {
		bubble.Test(t, func(t *testing.T) {
			s := newStage(t)
			s.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
				if req.Op.Code() != decides {
					return op.Result{}, nil // undecided
				}
				return op.Result{Number: int64(op.Committed), Index: 7}, nil
			}
			c := s.caller(t, Config{})
			var seen Seen
			outcome := c.decision(t.Context(), make([]byte, op.TxnIDSize), 0, time.Now(), &seen)
			if index := seen.Newest(c.Map().GroupOf(0)); outcome != op.Committed || index != 7 {
				t.Errorf("%s: outcome %v at index %d, want a commit at 7", decides, outcome, index)
			}
		})
	}
}
