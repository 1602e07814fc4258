package bench

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
)

// jobWorkers is how many jobs are in work at a time.
const jobWorkers = 64

// Jobs is a store whose requests push a job, and are answered when a worker has claimed it. The worker settles the job with its next claim.
type Jobs struct {
	*Cluster
	queue  queue.Queue
	last   atomic.Uint64 // the number of the last request: the body of its job begins with it
	begun  sync.Map      // by that number: a channel that is closed when a worker has the job
	stop   context.CancelFunc
	worked chan error
}

// StartJobs starts the worker, on a queue of its own. Finish ends it.
func StartJobs(ctx context.Context, cl *client.Client) *Jobs {
	j := &Jobs{Cluster: &Cluster{client: cl, count: 1}, queue: queue.New(cl, "bench:"+strconv.FormatUint(rand.Uint64(), 36)), worked: make(chan error, 1)}
	working, stop := context.WithCancel(ctx)
	j.stop = stop
	go func() { // until Finish
		j.worked <- j.queue.Work(working, func(_ context.Context, a *queue.Attempt) error {
			if begun, waits := j.begun.LoadAndDelete(binary.BigEndian.Uint64(a.Body)); waits {
				close(begun.(chan struct{}))
			}
			return nil
		}, queue.Options{Workers: jobWorkers})
	}()
	return j
}

// Caller returns the store itself, which any number of goroutines may call.
func (j *Jobs) Caller(int) loadgen.Caller { return j }

// Group returns 0: a queue is in one group.
func (j *Jobs) Group([]byte) int { return 0 }

// Do pushes the jobs in one call, and waits until workers have claimed all of them.
func (j *Jobs) Do(ctx context.Context, batch []loadgen.Request) {
	ctx, cancel := context.WithTimeout(ctx, loadgen.AwayAfter)
	defer cancel()
	jobs, begun := make([]queue.Job, len(batch)), make([]chan struct{}, len(batch))
	for i := range batch {
		number := j.last.Add(1)
		begun[i] = make(chan struct{})
		j.begun.Store(number, begun[i])
		defer j.begun.Delete(number)
		jobs[i].Body = append(binary.BigEndian.AppendUint64(nil, number), batch[i].Value...)
	}
	err := j.push(ctx, jobs)
	for i := range batch {
		if batch[i].Err = err; err != nil {
			continue
		}
		select {
		case <-begun[i]:
		case <-ctx.Done():
			batch[i].Err = op.Unavailable("no worker has claimed the job within %v", loadgen.AwayAfter)
		}
	}
}

// push pushes a single job as most programs do. The client sends it with those of others.
func (j *Jobs) push(ctx context.Context, jobs []queue.Job) error {
	if len(jobs) == 1 {
		_, err := j.queue.Push(ctx, jobs[0])
		return err
	}
	_, err := j.queue.PushAll(ctx, jobs)
	return err
}

// Finish ends the worker, and removes the queue.
func (j *Jobs) Finish(ctx context.Context) error {
	j.stop()
	if err := <-j.worked; err != nil {
		return err
	}
	_, err := j.queue.Drop(ctx)
	return err
}
