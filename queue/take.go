package queue

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Find returns the job with an ID. found is false if there is none.
func (q Queue) Find(ctx context.Context, id string) (j Stored, found bool, err error) {
	return q.find(ctx, "queue|find", []byte(id))
}

// Take claims the job with an ID, for somebody who corrects it. The job can be dead or delayed. taken is false if there is no such job, if it
// is done, if others with its order key come first, or if a worker has it.
func (q Queue) Take(ctx context.Context, id string, lease time.Duration, worker string) (a *Attempt, taken bool, err error) {
	if lease < time.Millisecond || lease > maxTime || len(worker) > collection.MaxJobText {
		return nil, false, op.Invalid("lease", "is %v for a worker whose name has %d bytes; the limits are 1ms to %v, and %d bytes", lease, len(worker), maxTime, collection.MaxJobText)
	}
	sent := time.Now()
	answer, err := q.do(ctx, "queue|take", []byte(id), collection.ClaimArgs(1, lease.Milliseconds()), []byte(worker))
	if err != nil || len(answer.List) == 0 {
		return nil, false, err
	}
	job, err := collection.ReadJob(answer.List[0])
	if err != nil {
		return nil, false, err
	}
	a = q.attempt(job)
	a.Until = leaseEnd(sent, lease)
	return a, true, nil
}
