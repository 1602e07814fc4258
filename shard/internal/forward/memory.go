package forward

import (
	"cmp"
	"context"

	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/internal/compat/ability"
	"github.com/ringraft/ringraft/op"
)

// The long answers to reads of other nodes have a budget of their own. In that of the clients, two nodes could wait for each other: a
// client's request holds memory while it asks another node. See docs/decisions/0124-heads.md.

const (
	// answerCopies is how often an answer is in memory: as the replica returns it, and encoded.
	answerCopies = 2
	// assumedMemory stands for the memory of a node that does not know it, in bytes.
	assumedMemory = 4 << 30
	// leastBudget is that of a small node, in bytes.
	leastBudget = 8 << 20
)

// NewAnswerBudget returns Config.Answers for a node with so many bytes for records. 0 means that they are not known.
func NewAnswerBudget(memory int64) *budget.Budget {
	return budget.New(max(cmp.Or(memory, assumedMemory)/16, leastBudget))
}

// readReply is the replier of a forwarded read.
type readReply struct {
	encodedReply
	ctx     context.Context // of the call. It ends when the network has taken the answer
	memory  *budget.Budget
	account *budget.Account // nil for a short answer
	lacks   int             // bytes that Reserve has refused
}

var _ ability.Reserver = (*readReply)(nil)

// Reserve lets the replica ask before it builds the answer.
func (r *readReply) Reserve(bytes int) bool {
	if r.account == nil {
		r.account = r.memory.Open(nil)
		context.AfterFunc(r.ctx, r.account.Close)
	}
	wanted := int(min(int64(answerCopies*bytes), r.memory.Limit())) // a larger answer is built alone
	reserved := r.lacks == 0 && r.ctx.Err() == nil && r.account.TryReserve(wanted)
	if !reserved {
		r.lacks = wanted
	}
	return reserved
}

// serveRead serves a read of another node. If its answer lacks memory, it waits, and reads again.
func (f *Forwarder) serveRead(ctx context.Context, req op.Request) ([]byte, error) {
	reply := &readReply{encodedReply: make(encodedReply, 1), ctx: ctx, memory: f.Answers}
	f.Serve(req, reply)
	answer, err := reply.await(ctx)
	if err != nil || reply.lacks == 0 {
		return answer, err
	}
	if err := reply.account.AwaitAs(budget.Computing, reply.lacks, nil); err != nil {
		reply.Reply(op.Fail(op.Unavailable("the answers for other nodes have used up their memory")))
	} else {
		f.Serve(req, reply.encodedReply)
	}
	return reply.await(ctx)
}
