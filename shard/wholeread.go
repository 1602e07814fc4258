package shard

import (
	"context"

	"github.com/ringraft/ringraft/op"
)

// maxLockedReads is how many reads of a group may wait for transactions at the same time.
const maxLockedReads = 4096

// readWhole answers a linearizable read after the state has reached its index. If a prepared
// transaction may change what the read sees, the read waits until that transaction is finished.
// Otherwise it could return the old value although another group already shows the transaction's
// new values.
func (g *group) readWhole(o op.Read, reply op.Replier) {
	res, released := g.fsm.ReadWhole(o, g.clock(), g.hint)
	if released == nil {
		reply.Reply(res)
		return
	}
	if !g.waiting.Start(func() { reply.Reply(g.awaitWhole(o, released)) }) {
		reply.Reply(op.Fail(op.Unavailable("%d reads of group %d wait for transactions, the limit, or the replica is stopping", maxLockedReads, g.id)))
	}
}

// awaitWhole waits for released, as long as a linearizable read may take, and reads again.
func (g *group) awaitWhole(o op.Read, released <-chan struct{}) op.Result {
	ctx, cancel := context.WithTimeout(g.ctx, readTimeout)
	defer cancel()
	g.resolve() // its coordinator may have died
	for {
		select {
		case <-released:
		case <-ctx.Done():
			return op.Fail(op.Unavailable("a transaction that writes what is read is not finished yet"))
		}
		var res op.Result
		if res, released = g.fsm.ReadWhole(o, g.clock(), g.hint); released == nil {
			return res
		}
	}
}
