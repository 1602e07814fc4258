package pipeline

import (
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// postpone reports whether the result of a direct read must be dropped, because there is no memory for its reply now.
func (c *call) postpone(res *op.Result) bool {
	if !c.mayPostpone {
		return false
	}
	size := res.Payload()
	if size <= budget.Allowance {
		return false
	}
	size += size / 4 // the heads of elements
	reserved := c.pipeline.session.Account.TryReserve(size)
	if !reserved {
		c.units[0].lacks = int32(size)
	}
	return !reserved
}

// awaitReplyMemory waits for the memory of a postponed read. Otherwise it refuses the read.
func (p *Pipeline) awaitReplyMemory(u *unit) {
	if err := p.awaitMemory(budget.Reading, int(u.lacks), nil); err != nil {
		p.refuse(u, wire.Error(wire.NoMemory(err)))
	}
}

// reserve reports whether there is memory for a reply of a burst.
func (b *burst) reserve(r *BurstRead, res *op.Result) bool {
	size := len(res.Value) + len(res.Detail)
	if r.Lookup == command.LookUpElements {
		size = len(b.result.Value)
		for _, element := range b.result.List {
			size += len(element)
		}
	}
	return size <= budget.Allowance || b.session.Account.TryReserve(size)
}
