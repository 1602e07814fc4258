package group

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// This file puts touches into the log. Package touches chooses them.

// carrier is the command of an entry that exists for its touches. Without one the entry would have no marks, and hold up all reads.
func carrier() op.Write { return groupop.Sweep{Limit: 1} }

// ProposeTouches logs some touches, also if nobody writes.
func (g *Group) ProposeTouches(keys [][]byte, reply op.Replier) {
	g.touches.Queue(keys)
	g.Propose(carrier(), Encode(carrier()), reply)
}

// touchesFor returns the touches of the batcher's next entry. It proposes those that do not fit ahead of that entry.
func (g *Group) touchesFor(time int64, unapplied int) [][]byte {
	parts := g.touches.BeforeEntry(unapplied)
	if len(parts) == 0 {
		return nil
	}
	last := len(parts) - 1
	for _, keys := range parts[:last] {
		var entry op.EntryBuilder
		entry.AddMarked(Encode(carrier()), opcodec.AppendMarks(g.Hash, []byte{}, carrier()))
		g.Raft.Propose(entry.Build(time, keys), func(consensus.Result) {}) // after a failure, the records stay endangered
	}
	return parts[last]
}

// announceShrink tells the collector of a write whose size does not show how much it evicts. It returns the replier to use.
func (g *Group) announceShrink(o op.Op, reply op.Replier) op.Replier {
	if !txnop.EvictsBeyondSize(o) {
		return reply
	}
	g.touches.BeginShrink()
	return ReplyFunc(func(res op.Result) {
		g.touches.EndShrink()
		reply.Reply(res)
	})
}
