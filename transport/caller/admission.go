package caller

import (
	"cmp"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/op"
)

const (
	// maxWrites is how many writes of a client to one group are in progress. The rest of the session's numbers allow for answers
	// that come out of order.
	maxWrites = op.MaxUnacknowledged / 2
	// clientSessions lets writes go on in a further session while one late answer holds up the numbers of the first.
	clientSessions = 3
	// rateWindow is how many admissions one measurement of their rate covers. Fewer could all follow one entry.
	rateWindow = maxWrites
)

// admission keeps the throughput of an overloaded client. Further writes wait in their order, without using the processor. A write that
// would spend over half of its time here is refused at once: otherwise all would be sent just before their deadline, and end as unknown.
type admission struct {
	slots   chan struct{} // an element for each write in progress
	waiting atomic.Int64

	mu       sync.Mutex
	begun    time.Time        // of the window
	admitted int              // in the window
	took     [2]time.Duration // the last two windows. The shorter one counts, since the other may include an election
}

func newAdmission() *admission { return &admission{slots: make(chan struct{}, maxWrites)} }

// enter returns nil if the write may begin. Call leave after its end.
func (q *admission) enter(ctx context.Context, end time.Time) *op.Error {
	select {
	case q.slots <- struct{}{}:
		return nil
	default:
	}
	left := time.Until(end)
	if q.expectedWait(q.waiting.Load()) > left/2 {
		runtime.Gosched() // callers that retry in a loop must leave the processor to the connections
		return &op.Error{Kind: op.KindUnavailable, Message: "overloaded: too many writes of this client are queued for this one to meet its deadline"}
	}
	q.waiting.Add(1)
	defer q.waiting.Add(-1)
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case q.slots <- struct{}{}:
		q.count()
		return nil
	case <-timer.C:
	case <-ctx.Done():
	}
	return op.Unavailable("too many writes wait for an answer: %d for the key's group", maxWrites)
}

func (q *admission) leave() { <-q.slots }

// expectedWait is 0 until the rate is known. Only that of the present queue counts.
func (q *admission) expectedWait(ahead int64) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	if ahead == 0 {
		q.begun, q.admitted, q.took = time.Now(), 0, [2]time.Duration{}
	}
	return min(q.took[0], q.took[1]) / rateWindow * time.Duration(ahead)
}

func (q *admission) count() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.admitted++; q.admitted == rateWindow {
		q.begun, q.admitted, q.took = time.Now(), 0, [2]time.Duration{q.took[1], time.Since(q.begun)}
	}
}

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
