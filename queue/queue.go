// Package queue gives jobs to workers. A job is done at least once. If its effects are keys of the same cluster, they happen exactly
// once, see [Attempt.Settle].
//
//	q := queue.New(c, "mail")
//	err := q.Push(ctx, queue.Job{Body: []byte("user 7"), Delay: time.Minute})
//	...
//	err = q.Work(ctx, func(ctx context.Context, a *queue.Attempt) error { return send(ctx, a.Body) }, queue.Options{})
//
// The cluster keeps the jobs, on the disks of a majority. A job that is claimed has a lease. If its worker dies, the lease ends, and
// another worker gets the job. Each claim has a token, and the cluster refuses what a worker says of a job that another one has. See
// docs/native/queues.md.
//
// # Invariants
//
//   - A [Queue] holds no jobs. Each change is one atomic operation in the cluster.
//   - Each attempt at a job has a higher token than all earlier ones, and only the newest can settle it.
package queue

import (
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

var (
	// ErrLost means that another worker has the job, or that it is gone. Nothing happened.
	ErrLost = op.ErrFenced
	// ErrFull means that the queue has as many jobs as [Queue.Limited] allows. Nothing happened.
	ErrFull = op.ErrQueueFull
)

// Queue is a queue of a cluster. It begins with its first job. Make it with [New]. It is a name and no connection, so there is nothing to
// close. If many goroutines push or settle jobs with the same Queue, their calls are sent together.
type Queue struct {
	client   *client.Client
	name     string
	most     int
	pushes   *joint[Job, Pushed]
	outcomes *joint[collection.Outcome, bool]
}

// New returns the queue with a name. A queue is no key: its name has nothing to do with the key of the same name. But both are in the same
// group, as are names with the same {tag}.
func New(c *client.Client, name string) Queue {
	q := Queue{client: c, name: name}
	q.outcomes = &joint[collection.Outcome, bool]{send: q.settleAll}
	return q.Limited(0)
}

// Name returns the name of the queue.
func (q Queue) Name() string { return q.name }

// Limited returns the same queue for a sender who wants it to have at most so many jobs. More are refused with [ErrFull]. Dead jobs, and
// those that are done, do not count.
func (q Queue) Limited(jobs int) Queue {
	q.most = jobs
	q.pushes = &joint[Job, Pushed]{send: q.PushAll}
	return q
}

const (
	// DefaultAttempts is how often a job is tried that does not say it.
	DefaultAttempts = 20
	// Endless is the number of attempts of a job that is tried until it is done.
	Endless = -1
)

// Job is what is to be done. All fields can be left out.
type Job struct {
	Body []byte
	// ID makes the job unique: as long as there is a job with this ID, also a dead one, no other is pushed.
	ID string
	// Order is a key. Of the jobs with the same one, one is in work at a time, in the order in which they were pushed. If it fails, the
	// others wait until it is done or dead.
	Order string
	// Priority is from -100 to 100. Jobs with a higher one come first, however long others wait.
	Priority int
	Delay    time.Duration // from the push on
	At       time.Time     // the job does not begin before
	Attempts int           // then the job is dead; 0 is DefaultAttempts
	Keep     time.Duration // how long the job can be read after it is done, with its result, and keeps its ID; at most 10 years
}

// Pushed is a job in the queue.
type Pushed struct {
	// Number is higher than those of all jobs before, and never comes again.
	Number uint64
	// Existed reports that there was a job with this ID. The new one was not pushed.
	Existed bool
}

// Push puts a job into the queue.
func (q Queue) Push(ctx context.Context, job Job) (Pushed, error) {
	if len(job.Body) > maxJoint {
		return q.pushes.single(ctx, job)
	}
	return q.pushes.do(ctx, job)
}

// MaxJobs is how many jobs one call takes.
const MaxJobs = 1000

// PushAll puts up to [MaxJobs] jobs into the queue in one step: all of them, or none.
func (q Queue) PushAll(ctx context.Context, jobs []Job) ([]Pushed, error) {
	a, err := q.client.Do(ctx, q.PushOp(jobs...))
	return PushedBy(a), err
}

// PushOp is [Queue.PushAll] as a part of a transaction.
func (q Queue) PushOp(jobs ...Job) client.Op {
	if len(jobs) == 0 || len(jobs) > MaxJobs {
		return direct.Op(nil, op.Invalid("jobs", "there are %d; one call takes 1 to %d", len(jobs), MaxJobs))
	}
	if q.most < 0 {
		return direct.Op(nil, op.Invalid("limit", "is %d jobs; it must be at least 1, or 0 for none", q.most))
	}
	args := make([][]byte, 1, 1+len(jobs))
	args[0] = collection.PushArgs(uint64(q.most))
	for i := range jobs {
		job, err := jobs[i].stored()
		if err != nil {
			return direct.Op(nil, err)
		}
		args = append(args, job.Append(nil))
	}
	return q.command("queue|push", args)
}

// PushedBy returns what [Queue.PushOp] has pushed, from its answer in the result of the transaction.
func PushedBy(a client.Answer) []Pushed {
	all := make([]Pushed, len(a.List))
	for i, text := range a.List {
		number, _ := strconv.ParseInt(string(text), 10, 64)
		all[i] = Pushed{Number: uint64(max(number, -number)), Existed: number < 0}
	}
	return all
}

// do does a command on the queue.
func (q Queue) do(ctx context.Context, name string, args ...[]byte) (client.Answer, error) {
	return q.client.Do(ctx, q.command(name, args))
}

func (q Queue) command(name string, args [][]byte) client.Op {
	if err := q.check(); err != nil {
		return direct.Op(nil, err)
	}
	return direct.Op(op.OnElements(direct.Of(q.client).SlotHash().QueueKey([]byte(q.name)), name, args, rand.Uint64()))
}

func (q Queue) check() *op.Error {
	if q.name == "" || len(q.name) > op.MaxName {
		return op.Invalid("queue", "has a name of %d bytes; it has 1 to %d", len(q.name), op.MaxName)
	}
	return nil
}

// stored returns the job as the store takes it.
func (j *Job) stored() (collection.Job, *op.Error) {
	s := collection.Job{
		Body: j.Body, ID: []byte(j.ID), Order: []byte(j.Order), Priority: int64(j.Priority), Delay: roundUp(j.Delay), Keep: roundUp(j.Keep),
		Most: int64(j.Attempts),
	}
	if !j.At.IsZero() {
		s.Due = j.At.UnixMilli()
	}
	switch {
	case len(j.ID) > collection.MaxJobText:
		return s, op.Invalid("id", "has %d bytes; the limit is %d", len(j.ID), collection.MaxJobText)
	case len(j.Order) > collection.MaxJobText:
		return s, op.Invalid("order", "has %d bytes; the limit is %d", len(j.Order), collection.MaxJobText)
	case max(j.Priority, -j.Priority) > collection.MaxJobPriority:
		return s, op.Invalid("priority", "is %d; it must lie between -%d and %[2]d", j.Priority, collection.MaxJobPriority)
	case s.Delay < 0 || s.Delay > collection.MaxJobTime:
		return s, op.Invalid("delay", "is %v; it must lie between 0 and %v", j.Delay, maxTime)
	case s.Keep < 0 || s.Keep > collection.MaxJobTime:
		return s, op.Invalid("keep", "is %v; it must lie between 0 and %v", j.Keep, maxTime)
	case s.Due < 0:
		return s, op.Invalid("at", "is %v; it must be after 1970", j.At)
	case j.Attempts < Endless || j.Attempts > collection.MaxJobAttempts:
		return s, op.Invalid("attempts", "is %d; it must lie between 1 and %d, or be %d for any number", j.Attempts, collection.MaxJobAttempts, Endless)
	case j.Attempts == 0:
		s.Most = DefaultAttempts
	case j.Attempts == Endless:
		s.Most = 0
	}
	return s, nil
}

const maxTime = collection.MaxJobTime * time.Millisecond

// roundUp returns a time in whole milliseconds.
func roundUp(d time.Duration) int64 {
	ms := d.Milliseconds()
	if d > time.Duration(ms)*time.Millisecond {
		ms++
	}
	return ms
}
