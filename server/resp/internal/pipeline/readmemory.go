package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Bursts and direct reads are the readers of a replica, which asks them for memory before it builds a long answer. A burst without memory
// leaves the read to a call. A call without memory is postponed: its unit waits, and reads again. See docs/decisions/0124-heads.md.

const (
	// answerCopies is how often an answer is in memory: as the replica returns it, and as a reply.
	answerCopies = 2
	// usualHead is about how many bytes a reply adds to each element.
	usualHead = 8
)

// Reserve implements op.Reserver.
func (c *call) Reserve(bytes int) bool {
	if !c.mayPostpone {
		return true
	}
	u := c.units[0]
	wanted := answerCopies * bytes
	reserved := u.lacks == 0 && (bytes <= budget.Allowance || c.pipeline.session.Account.TryReserve(wanted))
	if !reserved {
		u.lacks = int32(wanted)
	}
	return reserved
}

// postpone reports whether a direct read must wait for memory. A result from another node has not asked for that yet.
func (c *call) postpone(res *op.Result) bool {
	return c.mayPostpone && (c.units[0].lacks > 0 || !c.Reserve(res.Payload()))
}

// awaitReplyMemory waits for the memory of a postponed read. Otherwise it refuses the read, or leaves it to the executor. That reads a
// collection in parts, and can pass a long reply through a file.
func (p *Pipeline) awaitReplyMemory(u *unit) {
	err := p.awaitMemory(budget.Computing, int(u.lacks), nil)
	switch {
	case err == nil:
	case budget.IsFinal(err):
		u.lacks = 0
		u.repeatOnPages()
	default:
		p.refuse(u, wire.Error(wire.NoMemory(err)))
	}
}

// replyBuffer returns the memory for the reply to a result. A long one must not grow step by step, which would copy it five times over.
func (u *unit) replyBuffer(res *op.Result) []byte {
	if size := len(res.Detail); size > budget.Allowance {
		return make([]byte, 0, size+size/4)
	}
	return reuse.Empty(u.short[:])
}

// Reserve implements op.Reserver.
func (b *burst) Reserve(bytes int) bool { return b.session.Account.TryReserve(answerCopies * bytes) }

// reserveReply reports whether there is memory for a reply of a burst, and makes room for a long one.
func (b *burst) reserveReply(r *BurstRead, res *op.Result) bool {
	size := len(res.Value) + len(res.Detail)
	if r.Lookup == command.LookUpElements {
		size = len(b.result.Value)
		for _, element := range b.result.List {
			size += len(element) + usualHead
		}
	}
	if size <= budget.Allowance {
		return true
	}
	reserved := b.session.Account.TryReserve(size)
	if reserved {
		b.out.B = slices.Grow(b.out.B, size+wire.HeadSize)
	}
	return reserved
}
