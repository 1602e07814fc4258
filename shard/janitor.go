package shard

import (
	"github.com/ringraft/ringraft/op"
)

// sweepLimit is how many expired records one operation removes. With more, Apply would block when a
// million keys expire together.
const sweepLimit = 512

// replyFunc is an op.Replier for operations that the node proposes itself.
type replyFunc func(op.Result)

func (f replyFunc) Reply(res op.Result) { f(res) }

// commandOf encodes an operation that the node proposes itself.
func commandOf(o op.Write) []byte { return op.AppendCommand(nil, op.Command{Op: o}) }

// sweep proposes to remove expired records. Only the leader does this, so all replicas remove the
// same ones. If more have expired, it continues by itself.
func (g *group) sweep() {
	if !g.replica.Leads() || !g.fsm.SweepDue(g.stamp()) || !g.sweeping.CompareAndSwap(false, true) {
		return
	}
	sweep := op.Sweep{Limit: sweepLimit}
	g.propose(sweep, commandOf(sweep), replyFunc(func(res op.Result) {
		g.sweeping.Store(false)
		if res.Err == nil && res.Number == sweepLimit {
			g.sweep()
		}
	}))
}
