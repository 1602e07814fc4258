package transport

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

func TestAGoodbyeTellsOfAnAnswerThatWasDropped(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		_, l := servePipe(t, ServerConfig{Handler: handlerFunc(func(_ op.Request, reply op.Replier) {
			reply.(*answer).conn.evict("memory is needed")
			reply.Reply(op.Result{Version: 1})
		})})
		c := rawPipe(t, l)
		c.send(request(1, set("k", "v")))
		if _, res := c.receive(kindGoodbye); !res.Err.Is(op.ErrUnknownOutcome) {
			t.Errorf("the goodbye has kind %d, want %d: the write was applied", res.Err.Kind, op.KindUnknown)
		}
	})
}
