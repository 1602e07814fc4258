package admission

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// refusalRatio is how much work may be refused at once for each unit that is admitted. Further work waits: clients that retry in a loop
// would use up the processor with refusals.
const refusalRatio = 3

// Queue admits work by its weight.
type Queue struct {
	slots          *semaphore.Weighted
	backlog        Backlog
	maxWait, limit time.Duration
	// overloaded says that work has waited for maxWait since the queue was last empty. The estimate alone could follow a short slowdown.
	overloaded atomic.Bool

	mu     sync.Mutex
	credit int // weight that may be refused at once
}

// NewQueue returns a queue with up to capacity in progress. No weight may exceed that. Once work has waited for maxWait, the queue refuses
// all that is expected to wait longer. No work waits beyond limit.
func NewQueue(capacity int, maxWait, limit time.Duration) *Queue {
	return &Queue{slots: semaphore.NewWeighted(int64(capacity)), backlog: Backlog{Window: capacity}, maxWait: maxWait, limit: limit}
}

// Enter admits work in its turn. It returns false if the work is refused, or ctx ends first.
func (q *Queue) Enter(ctx context.Context, weight int) bool {
	admitted := q.TryEnter(weight)
	if admitted {
		return true
	}
	if q.overloaded.Load() && q.backlog.ExpectedWait() > q.maxWait && q.addCredit(-weight) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, q.limit)
	defer cancel()
	q.backlog.Add(weight)
	begun := time.Now()
	admitted = q.slots.Acquire(ctx, int64(weight)) == nil
	if time.Since(begun) > q.maxWait {
		q.overloaded.Store(true)
	}
	if q.backlog.Remove(weight, admitted); admitted {
		q.addCredit(refusalRatio * weight)
	}
	return admitted
}

// TryEnter admits work if it need not wait.
func (q *Queue) TryEnter(weight int) bool {
	admitted := q.slots.TryAcquire(int64(weight))
	if admitted {
		q.overloaded.Store(false)
	}
	return admitted
}

// Leave ends work that was admitted.
func (q *Queue) Leave(weight int) { q.slots.Release(int64(weight)) }

// addCredit returns false, and changes nothing, if the credit would become negative.
func (q *Queue) addCredit(n int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.credit+n < 0 {
		return false
	}
	q.credit = min(q.credit+n, 8*q.backlog.Window)
	return true
}
