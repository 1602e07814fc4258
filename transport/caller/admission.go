package caller

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/admission"
)

const (
	// maxWrites is how many writes of a client to one group are in progress. The rest of the session's numbers allow for answers
	// that come out of order.
	maxWrites = op.MaxUnacknowledged / 2
	// clientSessions lets writes go on in a further session while one late answer holds up the numbers of the first.
	clientSessions = 3
)

// writeQueue keeps the throughput of an overloaded client. Further writes wait in their order, without using the processor. A write that
// would spend over half of its time here is refused at once: otherwise all would be sent just before their deadline, and end as unknown.
type writeQueue struct {
	slots   chan struct{} // an element for each write in progress
	backlog admission.Backlog
}

func newWriteQueue() *writeQueue {
	return &writeQueue{slots: make(chan struct{}, maxWrites), backlog: admission.Backlog{Window: maxWrites}}
}

// enter returns nil if the write may begin. Call leave after its end.
func (q *writeQueue) enter(ctx context.Context, end time.Time) *op.Error {
	select {
	case q.slots <- struct{}{}:
		return nil
	default:
	}
	left := time.Until(end)
	if q.backlog.ExpectedWait() > left/2 {
		runtime.Gosched() // callers that retry in a loop must leave the processor to the connections
		return &op.Error{Kind: op.KindUnavailable, Message: "overloaded: too many writes of this client are queued for this one to meet its deadline"}
	}
	q.backlog.Add(1)
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case q.slots <- struct{}{}:
		q.backlog.Remove(1, true)
		return nil
	case <-timer.C:
	case <-ctx.Done():
	}
	q.backlog.Remove(1, false)
	return op.Unavailable("too many writes wait for an answer: %d for the key's group", maxWrites)
}

func (q *writeQueue) leave() { <-q.slots }

// admit waits until a write of a client may begin. When the caller closes, the writes in progress end, and so do those that wait.
func (a *call) admit(ctx context.Context) *op.Error {
	q := a.group.sessions.admission
	if q == nil || a.admission != nil {
		return nil
	}
	refusal := q.enter(ctx, a.end)
	if refusal == nil {
		a.admission, a.now = q, time.Now()
		return nil
	}
	a.reason = refusal
	return cmp.Or(a.ended(ctx), refusal)
}
