package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
)

// JobLedger has what was pushed into a queue, and what workers did. The effects of a job are written in the transaction that settles it:
// one more at a counter of its own, and its id at the end of a list for its order key.
type JobLedger struct {
	t      *testing.T
	orders int
	calm   int // one of so many workers dies, and one of so many is paused
	next   atomic.Int64

	mu     sync.Mutex
	pushed map[string]uint64          // by id: the number
	held   map[string]map[uint64]Span // by job or order key, and by token and job: how long a worker was sure to have it
	Late   int                        // refused outcomes
}

// Most effects are in the group of the queue. Those of one in ten jobs are in any group, so their transactions lock the queue for a moment.
const jobQueue = "{jobs}"

func effectOf(id string) string {
	if strings.HasSuffix(id, "7") {
		return "effect " + id
	}
	return jobQueue + "effect " + id
}

// mostJobs wait for workers. More are refused.
const mostJobs = 50

func NewJobLedger(t *testing.T, orders, calm int) *JobLedger {
	return &JobLedger{t: t, orders: orders, calm: calm, pushed: map[string]uint64{}, held: map[string]map[uint64]Span{}}
}

// Push pushes a job, again and again until it knows that it is there.
func (l *JobLedger) Push(cl *client.Client, random *rand.Rand) {
	id := strconv.FormatInt(l.next.Add(1), 10)
	job := queue.Job{ID: id, Body: []byte(id), Attempts: queue.Endless, Priority: random.IntN(3), Keep: time.Hour}
	if random.IntN(2) == 0 {
		job.Order, job.Priority = "order "+strconv.Itoa(random.IntN(l.orders)), 0
	}
	if random.IntN(4) == 0 {
		job.Delay = time.Duration(random.IntN(200)) * time.Millisecond
	}
	if random.IntN(10) == 0 {
		job.Attempts = 1
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		pushed, err := queue.New(cl, jobQueue).Limited(mostJobs).Push(ctx, job)
		if !Failed(l.t, err, queue.ErrFull) {
			l.mu.Lock()
			l.pushed[id] = pushed.Number
			l.mu.Unlock()
			return
		}
		if errors.Is(err, queue.ErrFull) {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Work claims some jobs, is paused perhaps, and settles them perhaps.
func (l *JobLedger) Work(cl *client.Client, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	lease := []time.Duration{50 * time.Millisecond, 300 * time.Millisecond, time.Second}[random.IntN(3)]
	all, err := queue.New(cl, jobQueue).ClaimWithin(ctx, 1+random.IntN(4), lease, "w", time.Second)
	if Failed(l.t, err) {
		return
	}
	for _, a := range all {
		held := Span{time.Now(), a.Until}
		if random.IntN(l.calm) == 0 {
			time.Sleep(time.Duration(random.Int64N(int64(2 * lease))))
		}
		if random.IntN(l.calm) > 0 { // else the worker dies
			held.EndBy(time.Now())
			l.settle(ctx, a, random)
		}
		l.note(fmt.Sprint("job ", a.Number), a, held)
		if a.Order != "" {
			l.note(a.Order, a, held)
		}
	}
}

func (l *JobLedger) settle(ctx context.Context, a *queue.Attempt, random *rand.Rand) {
	var err error
	if random.IntN(8) == 0 {
		err = a.Settle(ctx, queue.Again(time.Duration(random.IntN(100))*time.Millisecond, "not today"))
	} else {
		effects := []client.Op{client.AddOp(effectOf(a.ID), 1)}
		if a.Order != "" {
			effects = append(effects, client.CommandOp("rpush", jobQueue+a.Order, a.ID))
		}
		err = a.Settle(ctx, queue.Done(nil), effects...)
	}
	if Failed(l.t, err, queue.ErrLost) && errors.Is(err, queue.ErrLost) {
		l.mu.Lock()
		l.Late++
		l.mu.Unlock()
	}
}

func (l *JobLedger) note(what string, a *queue.Attempt, held Span) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held[what] == nil {
		l.held[what] = map[uint64]Span{}
	}
	claim := a.Number ^ a.Token<<32 // one token can be that of several jobs
	if _, taken := l.held[what][claim]; taken {
		l.t.Errorf("two have %s with token %d", what, a.Token)
	}
	l.held[what][claim] = held
}

// Finish lets workers do what is left, and looks at all jobs. If the clocks of the nodes agreed, no two workers may have had one at the same
// time, nor two jobs with the same order key.
func (l *JobLedger) Finish(cl *client.Client, agreed bool) (jobs int) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	q := queue.New(cl, jobQueue)
	l.calm = 1 << 30
	var workers sync.WaitGroup
	working, stop := context.WithCancel(ctx)
	for i := range 16 {
		random := rand.New(rand.NewPCG(1, uint64(i)))
		workers.Go(func() {
			for working.Err() == nil {
				l.Work(cl, random)
				time.Sleep(time.Millisecond)
			}
		})
	}
	for last := (queue.Status{}); ; time.Sleep(100 * time.Millisecond) {
		s, err := q.Status(ctx)
		if err == nil && s.Ready+s.Delayed+s.Claimed+s.Behind == 0 {
			break
		}
		if ctx.Err() != nil {
			l.t.Fatalf("the queue does not become empty: %+v, %v", last, err)
		}
		last = s
	}
	stop()
	workers.Wait()
	dead := map[string]bool{}
	for j, err := range q.Jobs(ctx, queue.StateDead) {
		if err != nil {
			l.t.Fatal(err)
		}
		dead[j.ID] = true
		if j.Most != 1 || j.Attempts != 1 {
			l.t.Errorf("job %d is dead after %d attempts, and %d are allowed", j.Number, j.Attempts, j.Most)
		}
	}
	for id := range l.pushed {
		want := "1"
		if dead[id] {
			want = ""
		}
		if v, err := cl.Get(ctx, effectOf(id)); string(v.Bytes) != want || err != nil && !errors.Is(err, client.ErrNotFound) {
			l.t.Errorf("job %s, dead: %v, was done %q times, %v; want %q", id, dead[id], v.Bytes, err, want)
		}
	}
	l.inOrder(ctx, cl)
	overlaps := 0
	for _, held := range l.held {
		var spans []Span
		for _, s := range held {
			spans = append(spans, s)
		}
		overlaps += Overlapping(spans, 1)
	}
	l.t.Logf("%d jobs, %d dead, %d late outcomes refused, %d overlaps", len(l.pushed), len(dead), l.Late, overlaps)
	if agreed && overlaps > 0 {
		l.t.Error("two workers had a job at the same time, or two jobs with the same order key")
	}
	if len(l.pushed) < 20 || l.Late == 0 {
		l.t.Error("that proves little")
	}
	return len(l.pushed)
}

// inOrder compares the effects of the jobs with each order key with the order in which they were pushed.
func (l *JobLedger) inOrder(ctx context.Context, cl *client.Client) {
	l.t.Helper()
	for i := range l.orders {
		list, err := cl.Command(ctx, "lrange", fmt.Sprint(jobQueue, "order ", i), "0", "-1")
		if err != nil {
			l.t.Fatal(err)
		}
		var numbers []uint64
		var ids []string
		for _, id := range list.List {
			ids = append(ids, string(id))
			if n, known := l.pushed[string(id)]; known {
				numbers = append(numbers, n)
			}
		}
		if !slices.IsSorted(numbers) {
			l.t.Errorf("order key %d was done in the order %s: jobs %d", i, strings.Join(ids, " "), numbers)
		}
	}
}
