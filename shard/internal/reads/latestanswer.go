package reads

import (
	"context"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/answermemory"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// latestAnswer collects the answer to a question: the latest state, and the results of its first reads.
type latestAnswer struct {
	answermemory.Reservation
	replica *Replica
	encoded []byte
}

func (r *Replica) newLatestAnswer(call context.Context, memory *budget.Budget, latest op.Result) *latestAnswer {
	return &latestAnswer{answermemory.For(call, memory), r, peercall.AppendResult(nil, latest)}
}

// Reply adds the result of a read. One that has lacked memory is left to a call of its own. If it waited here, all other reads of the
// asker would wait behind it.
func (a *latestAnswer) Reply(res op.Result) {
	lacks := a.TakeRefusal()
	if lacks > 0 {
		g := a.replica.group
		res = op.Fail(g.WrongNodeError(g.Raft.Leader(), "the leader must wait for the memory of a long answer"))
	}
	a.encoded = peercall.AppendResult(a.encoded, res)
}

func (a *latestAnswer) isFull() bool { return len(a.encoded) >= peercall.MaxAnswerBytes }
