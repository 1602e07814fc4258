package caller

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// reservingNode asks for a MiB before it answers. It is unavailable at first, so many times.
type reservingNode struct {
	script
	outages *atomic.Int64
}

func (reservingNode) ID() string { return "n1" }

func (n reservingNode) Answer(_ op.Request, reply op.Replier) {
	switch {
	case n.outages.Add(-1) >= 0:
		reply.Reply(op.Fail(op.Unavailable("not yet")))
	case reserveAt(reply, 1<<20):
		reply.Reply(op.Result{Found: true})
	default:
		reply.Reply(op.Fail(errNoMemory()))
	}
}

// fullReceiver has no memory.
type fullReceiver struct{ resultChan }

func (fullReceiver) Reserve(int) bool { return false }

func TestAStartedReadAsksItsReceiverForMemory(t *testing.T) {
	t.Parallel()
	for _, level := range []op.Level{op.Fresh, op.Available} {
		for outages := range int64(2) {
			bubble.Test(t, func(t *testing.T) {
				n := reservingNode{outages: new(atomic.Int64)}
				n.outages.Store(outages)
				n.script = func(context.Context, op.Request) op.Result { return op.Fail(op.Unavailable("ask n1")) }
				receiver := fullReceiver{make(resultChan, 1)}
				within(t, n, time.Minute).Start(op.Get{Key: []byte("k")}, Options{Level: level}, receiver)
				if res := <-receiver.resultChan; !res.Err.Is(op.ErrOutOfMemory) {
					t.Errorf("level %v after %d outages: %v, want %v", level, outages, res.Err, op.ErrOutOfMemory)
				}
			})
		}
	}
}

func TestHoldCanRefuseTheAnswerOfAnotherNode(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := reservingNode{outages: new(atomic.Int64)}
		n.outages.Store(1000)
		n.script = func(context.Context, op.Request) op.Result { return op.Result{Value: make([]byte, 1<<20)} }
		res := within(t, n, time.Minute).Do(t.Context(), op.Get{Key: []byte("k")}, Options{Hold: func(int) bool { return false }})
		if !res.Err.Is(op.ErrOutOfMemory) || res.Value != nil {
			t.Errorf("%v with %d bytes, want a refusal", res.Err, len(res.Value))
		}
	})
}
