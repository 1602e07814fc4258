package forward

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/answermemory"
)

// readReply is the replier of a forwarded read.
type readReply struct {
	encodedReply
	answermemory.Reservation
}

// serveRead serves a read of another node. If its answer lacks memory, it waits, and reads again.
func (f *Forwarder) serveRead(ctx context.Context, req op.Request) ([]byte, error) {
	reply := &readReply{make(encodedReply, 1), answermemory.For(ctx, f.Answers)}
	f.Serve(req, reply)
	answer, err := reply.await(ctx)
	if err != nil {
		return nil, err
	}
	lacks := reply.TakeRefusal()
	if lacks == 0 {
		return answer, nil
	}
	if err := reply.Await(lacks); err != nil {
		reply.Reply(op.Fail(op.Unavailable("the answers for other nodes have used up their memory")))
	} else {
		f.Serve(req, reply.encodedReply)
	}
	return reply.await(ctx)
}
