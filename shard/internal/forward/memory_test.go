package forward

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/answermemory"
)

// TestLongAnswersForOtherNodesTakeTurns, also those that are larger than the budget.
func TestLongAnswersForOtherNodesTakeTurns(t *testing.T) {
	t.Parallel()
	const limit, calls = 1 << 20, 20
	for _, size := range []int{limit / 8, 2 * limit} {
		bubble.Test(t, func(t *testing.T) {
			var built atomic.Int64 // bytes that the network has not taken yet
			f := forwarderOver(t, nil)
			f.Answers = budget.New(limit)
			f.Serve = func(_ op.Request, reply op.Replier) {
				if reader, counts := reply.(op.Reserver); counts && !reader.Reserve(size) {
					reply.Reply(op.Fail(&op.Error{Kind: op.KindOutOfMemory}))
					return
				}
				built.Add(int64(size))
				reply.Reply(op.Result{Value: make([]byte, size)})
			}
			req := op.Request{Op: op.Get{Key: []byte("k")}}
			answered := make(chan context.CancelFunc)
			for range calls {
				go func() {
					ctx, cancel := context.WithCancel(t.Context())
					b, err := f.ServeCall(ctx, req.AppendTo(nil))
					if err != nil || len(b) < size {
						t.Errorf("an answer of %d bytes, %v; want %d", len(b), err, size)
					}
					answered <- cancel
				}()
			}
			for range calls {
				send := <-answered
				synctest.Wait()
				if got, most := built.Add(int64(-size))+int64(size), max(limit/answermemory.Copies, size); got > int64(most) {
					t.Errorf("%d bytes of answers at once, want at most %d", got, most)
				}
				send()
			}
			synctest.Wait()
			if used := f.Answers.Used(); used != 0 {
				t.Errorf("%d bytes are still in use", used)
			}
		})
	}
}
