package queue

import (
	"context"
	"fmt"
	"iter"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Status says how many jobs a queue has.
type Status struct {
	Name    string
	Ready   int // a worker can claim them
	Delayed int // until their time, also those that have failed
	Claimed int // workers have them
	Behind  int // others with the same order key come first
	Dead    int // they have failed too often
	Done    int // they are kept, see [Job]
	Paused  bool
	// Oldest is when the oldest job was pushed that is ready. It is zero if none is.
	Oldest time.Time
}

func statusOf(name string, encoded []byte) Status {
	s := collection.ReadStatus(encoded)
	status := Status{Name: name, Ready: s.Ready, Delayed: s.Delayed, Claimed: s.Claimed, Behind: s.Behind, Dead: s.Dead, Done: s.Done, Paused: s.Paused}
	if s.Oldest > 0 {
		status.Oldest = time.UnixMilli(s.Oldest)
	}
	return status
}

// Status returns how many jobs the queue has. A queue that has never had any has none.
func (q Queue) Status(ctx context.Context) (Status, error) {
	a, err := q.do(ctx, "queue|status")
	return statusOf(q.name, a.Value.Bytes), err
}

// All ranges over the queues whose names start with prefix, in no particular order. An error is the last element.
func All(ctx context.Context, c *client.Client, prefix string) iter.Seq2[Status, error] {
	return func(yield func(Status, error) bool) {
		for it, err := range direct.Of(c).Named(ctx, op.Scan{Prefix: []byte(prefix), Queues: true}) {
			if !yield(statusOf(string(it.Key), it.Value), err) {
				return
			}
		}
	}
}

// State is what a job waits for.
type State = collection.JobState

// The states, see [Status].
const (
	StateReady   = collection.JobReady
	StateDelayed = collection.JobDelayed
	StateClaimed = collection.JobClaimed
	StateBehind  = collection.JobBehind
	StateDead    = collection.JobDead
	StateDone    = collection.JobDone
)

// Stored is a job as the queue has it.
type Stored struct {
	Attempt
	State  State
	Due    time.Time // when a delayed job begins, a lease ends, or a job that is done is removed; else zero
	Pushed time.Time
	Worker string // who has claimed it last
}

func (q Queue) stored(encoded []byte) (Stored, error) {
	j, err := collection.ReadJob(encoded)
	if err != nil {
		return Stored{}, fmt.Errorf("reading a job of %s: %w", q.name, err)
	}
	s := Stored{Attempt: *q.attempt(j), State: j.State, Pushed: time.UnixMicro(j.Pushed()), Worker: string(j.Worker)}
	if s.State == StateDelayed || s.State == StateClaimed || s.State == StateDone {
		s.Due = time.UnixMilli(j.Due)
	}
	return s, nil
}

// Jobs ranges over the jobs in a state: those that are ready in the order in which they are claimed, delayed and claimed ones by their time,
// and others by their numbers. An error is the last element.
func (q Queue) Jobs(ctx context.Context, state State) iter.Seq2[Stored, error] {
	return func(yield func(Stored, error) bool) {
		for cursor := []byte(nil); ; {
			page, next, err := q.JobsPage(ctx, state, cursor, MaxJobs)
			for _, j := range page {
				if !yield(j, nil) {
					return
				}
			}
			if err != nil {
				yield(Stored{}, err)
				return
			}
			if cursor = next; next == nil {
				return
			}
		}
	}
}

// JobsPage returns up to limit jobs behind a cursor, and the cursor of the next page, nil at the end. The cursor of the first page is nil.
func (q Queue) JobsPage(ctx context.Context, state State, cursor []byte, limit int) (page []Stored, next []byte, err error) {
	if limit < 1 || limit > MaxJobs {
		return nil, nil, op.Invalid("limit", "is %d; it must lie between 1 and %d", limit, MaxJobs)
	}
	a, err := q.do(ctx, "queue|jobs", []byte{byte(state)}, cursor, strconv.AppendInt(nil, int64(limit), 10))
	if err != nil {
		return nil, nil, err
	}
	for _, encoded := range a.List {
		j, err := q.stored(encoded)
		if err != nil {
			return nil, nil, err
		}
		page = append(page, j)
	}
	if len(page) > 0 {
		next = a.Value.Bytes
	}
	return page, next, nil
}

// Job returns a job by its number. found is false if it is gone.
func (q Queue) Job(ctx context.Context, number uint64) (j Stored, found bool, err error) {
	return q.find(ctx, "queue|job", strconv.AppendUint(nil, number, 10))
}

// find does a command that reads one job.
func (q Queue) find(ctx context.Context, command string, which []byte) (j Stored, found bool, err error) {
	a, err := q.do(ctx, command, which)
	if err != nil || !a.Found {
		return Stored{}, false, err
	}
	j, err = q.stored(a.Value.Bytes)
	return j, err == nil, err
}

func numbers(all []uint64) [][]byte {
	args := make([][]byte, len(all))
	for i, n := range all {
		args[i] = strconv.AppendUint(nil, n, 10)
	}
	return args
}

// Retry lets dead or delayed jobs begin at once, and counts their attempts anew. It returns how many of them there were. Without
// numbers, it takes the first [MaxJobs] dead ones.
func (q Queue) Retry(ctx context.Context, jobs ...uint64) (int, error) {
	a, err := q.do(ctx, "queue|retry", numbers(jobs)...)
	return int(a.Number), err
}

// Remove removes jobs, and returns how many of them there were. Their workers are told when they renew their leases.
func (q Queue) Remove(ctx context.Context, jobs ...uint64) (int, error) {
	if len(jobs) == 0 {
		return 0, nil
	}
	a, err := q.do(ctx, "queue|remove", numbers(jobs)...)
	return int(a.Number), err
}

// Pause lets nobody claim jobs until [Queue.Resume]. Those in work go on.
func (q Queue) Pause(ctx context.Context) error { return q.pause(ctx, "1") }

// Resume ends a pause.
func (q Queue) Resume(ctx context.Context) error { return q.pause(ctx, "0") }

func (q Queue) pause(ctx context.Context, paused string) error {
	_, err := q.do(ctx, "queue|pause", []byte(paused))
	return err
}

// Drop removes the queue with all its jobs and schedules, and reports whether there was one.
func (q Queue) Drop(ctx context.Context) (existed bool, err error) {
	if invalid := q.check(); invalid != nil {
		return false, invalid
	}
	res, err := direct.Of(q.client).Ask(ctx, op.Delete{Key: direct.Of(q.client).SlotHash().QueueKey([]byte(q.name))}, client.Local)
	return res.Found, err
}

// ParseState returns the state with a name, such as "dead".
func ParseState(name string) (State, error) { return collection.ParseJobState(name) }
