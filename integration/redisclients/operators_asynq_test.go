package redisclients

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

const asynqQueueName = "default"

// operateAsynq is an operator. Asynq has no bulk add, so many callers add at once.
func operateAsynq(t *testing.T, address string, step func(string)) {
	a := &asynqOperator{t: t, address: address}
	a.redis = a.dial(nil)
	a.inspector = asynq.NewInspectorFromRedisClient(a.redis)

	step("add")
	a.add(asynq.ProcessIn(time.Hour))
	a.await(asynqCounts{scheduled: *backlog})

	a.backdate("scheduled")
	step("all are due, and fail")
	server := a.serve(a.redis, 50, func() error { return asynq.SkipRetry })
	a.await(asynqCounts{archived: *backlog})
	server.Shutdown()

	step("retry all")
	a.all(a.inspector.RunAllArchivedTasks)
	a.await(asynqCounts{pending: *backlog})

	a.stall()
	step("all are stalled")
	server = a.serve(a.redis, 50, func() error { return nil })
	a.await(asynqCounts{completed: *backlog})
	server.Shutdown()

	step("clean")
	a.all(a.inspector.DeleteAllCompletedTasks)
	a.await(asynqCounts{})

	a.add()
	step("drain")
	a.all(a.inspector.DeleteAllPendingTasks)
	a.await(asynqCounts{})

	a.add()
	step("delete the queue")
	a.must(a.inspector.DeleteQueue(asynqQueueName, true))
	if left, err := a.redis.Keys(t.Context(), asynqKey("t:*")).Result(); err != nil || len(left) > 0 {
		t.Errorf("%d jobs are left, want 0: %v", len(left), err)
	}
}

type asynqOperator struct {
	t         *testing.T
	address   string
	redis     *redis.Client
	inspector *asynq.Inspector
}

type asynqCounts struct{ scheduled, pending, active, retry, archived, completed int }

func asynqKey(name string) string { return "asynq:{" + asynqQueueName + "}:" + name }

// dial returns a client that hides no error by a retry.
func (a *asynqOperator) dial(limiter redis.Limiter) *redis.Client {
	return open(a.t, redis.NewClient(&redis.Options{Addr: a.address, ReadTimeout: patience, MaxRetries: -1, Limiter: limiter}))
}

func (a *asynqOperator) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *asynqOperator) add(options ...asynq.Option) {
	client := asynq.NewClientFromRedisClient(a.redis)
	errs := make([]error, 20) // one for each caller
	var callers sync.WaitGroup
	for i := range errs {
		callers.Go(func() {
			for job := i; job < *backlog && errs[i] == nil; job += len(errs) {
				_, errs[i] = client.Enqueue(asynq.NewTask("mail", nil, asynq.TaskID(strconv.Itoa(job)), asynq.Retention(time.Hour)), options...)
			}
		})
	}
	callers.Wait()
	for _, err := range errs {
		a.must(err)
	}
}

// all runs an action that must change all jobs.
func (a *asynqOperator) all(action func(queue string) (int, error)) {
	a.t.Helper()
	if n, err := action(asynqQueueName); err != nil || n != *backlog {
		a.t.Fatalf("%d jobs were changed, want %d: %v", n, *backlog, err)
	}
}

// await waits for the counts as long as they change.
func (a *asynqOperator) await(want asynqCounts) {
	a.t.Helper()
	for got := a.counts(); got != want; {
		before := got
		eventually(a.t, "the jobs change their state", func() error {
			<-time.After(200 * time.Millisecond) // counting takes several scripts
			if got = a.counts(); got == before {
				return fmt.Errorf("got %+v, want %+v", got, want)
			}
			return nil
		})
	}
}

func (a *asynqOperator) counts() asynqCounts {
	q, err := a.inspector.GetQueueInfo(asynqQueueName)
	a.must(err)
	return asynqCounts{q.Scheduled, q.Pending, q.Active, q.Retry, q.Archived, q.Completed}
}

// backdate sets all times in one of Asynq's sorted sets to zero, so that the test need not wait for them.
func (a *asynqOperator) backdate(set string) {
	a.must(a.redis.ZUnionStore(a.t.Context(), asynqKey(set), &redis.ZStore{Keys: []string{asynqKey(set)}, Weights: []float64{0}}).Err())
}

func (a *asynqOperator) serve(c *redis.Client, concurrency int, handle func() error) *asynq.Server {
	server := asynq.NewServerFromRedisClient(c, asynq.Config{
		Concurrency: concurrency, LogLevel: asynq.FatalLevel,
		TaskCheckInterval: 100 * time.Millisecond, DelayedTaskCheckInterval: 100 * time.Millisecond,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	a.must(server.Start(asynq.HandlerFunc(func(context.Context, *asynq.Task) error { return handle() })))
	a.t.Cleanup(server.Shutdown)
	return server
}

// stall has a worker take all jobs, and then fails all its commands.
func (a *asynqOperator) stall() {
	held, release := context.WithCancel(a.t.Context())
	defer release()
	server := a.serve(a.dial(allowFunc(held.Err)), *backlog, func() error { <-held.Done(); return nil })
	a.await(asynqCounts{active: *backlog})
	release()
	server.Shutdown()
	a.backdate("lease")
}

// allowFunc fails the commands of a client while it returns an error.
type allowFunc func() error

func (f allowFunc) Allow() error     { return f() }
func (allowFunc) ReportResult(error) {}
