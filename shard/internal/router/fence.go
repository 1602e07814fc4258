package router

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// maxFenceChecks is how many requests may wait for checkFence at the same time.
const maxFenceChecks = 1024

// checkFence serves a fenced write whose sender is not trusted to have looked at the lock. The node looks itself. Otherwise the
// sender could have an invented token admitted, and keep the real holder out. See docs/decisions/0044-fencing.md.
func (rt *Router) checkFence(req op.Request, fenced txnop.Fenced, reply op.Replier) {
	started := rt.fenceChecks.Start(func() {
		ctx, cancel := context.WithTimeout(rt.cfg.Context, consensus.ReadTimeout)
		defer cancel()
		switch err := rt.cfg.Do(ctx, lockop.Held{Name: fenced.Name, Token: fenced.Token}, nil).Err; {
		case err.Is(op.ErrFenced): // the group still answers: the request may repeat one that it has applied
			fenced.Since = 0
			req.Op = fenced
			req.Raw = op.AppendCommand(nil, req.Command())
		case err != nil:
			reply.Reply(op.Fail(op.Unavailable("the lock cannot be checked: %s", err.Message)))
			return
		}
		req.Untrusted = false
		rt.Serve(req, reply)
	})
	if !started {
		reply.Reply(op.Fail(op.Unavailable("%d locks are being checked, the limit, or the node is stopping", maxFenceChecks)))
	}
}
