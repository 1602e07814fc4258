package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// This file changes queues, jobs and sagas for the user of a request.

// retryTime is how long the retry of all dead jobs begins new batches.
const retryTime = workTime - askTime

var errNotDead = notFound("this job is no longer dead: somebody has retried or removed it")

// act answers with how many things an action has changed.
func (d *Dashboard) act(do func(context.Context, *client.Client, *http.Request) (changed int, err error)) http.HandlerFunc {
	return writes(d.ask(workTime, func(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
		changed, err := do(ctx, c, r)
		return struct {
			Changed int `json:"changed"`
		}{changed}, err
	}))
}

// pause lets workers claim no more jobs of a queue, or lets them again.
func pause(ctx context.Context, c *client.Client, r *http.Request) (changed int, err error) {
	q := queue.New(c, r.FormValue("queue"))
	paused := r.FormValue("paused") == "true"
	before, unreadable := q.Status(ctx)
	if unreadable != nil || before.Paused != paused { // a user may have only the right to write
		changed = 1
	}
	if paused {
		return changed, q.Pause(ctx)
	}
	return changed, q.Resume(ctx)
}

// retryJobs lets a dead job begin at once. Without a number, it takes all dead ones.
func retryJobs(ctx context.Context, c *client.Client, r *http.Request) (changed int, err error) {
	q := queue.New(c, r.FormValue("queue"))
	if r.FormValue("job") == "" {
		return retryDead(ctx, q)
	}
	job, err := jobIn(r)
	if err != nil {
		return 0, err
	}
	now, found, unreadable := q.Job(ctx, job)
	if unreadable == nil && found && now.State != queue.StateDead { // Retry would also end the pause of a job that has failed again
		return 0, errNotDead
	}
	changed, err = q.Retry(ctx, job)
	if err == nil && changed == 0 {
		return 0, errNotDead
	}
	return changed, err
}

// retryDead takes as many jobs as are dead now. It goes by their numbers, so it does not meet a job again that dies again at once.
func retryDead(ctx context.Context, q queue.Queue) (retried int, err error) {
	status, err := q.Status(ctx)
	if err != nil {
		return 0, err
	}
	if status.Dead == 0 {
		return q.Retry(ctx) // so a user who may only read is told so
	}
	partly := func(err error) error {
		if retried == 0 {
			return err
		}
		return fmt.Errorf("retried %d of %d dead jobs, and then stopped: %w", retried, status.Dead, err)
	}
	start := time.Now()
	var cursor []byte
	for left := status.Dead; left > 0; {
		if time.Since(start) > retryTime {
			return retried, partly(fmt.Errorf("one request may take %v; retry again for the rest", retryTime))
		}
		page, next, err := q.JobsPage(ctx, queue.StateDead, cursor, min(left, queue.MaxJobs))
		if err != nil {
			return retried, partly(err)
		}
		if len(page) == 0 {
			break
		}
		numbers := make([]uint64, len(page))
		for i, j := range page {
			numbers[i] = j.Number
		}
		n, err := q.Retry(ctx, numbers...)
		if err != nil {
			return retried, partly(err)
		}
		retried += n
		left -= len(page)
		cursor = next
	}
	return retried, nil
}

func removeJob(ctx context.Context, c *client.Client, r *http.Request) (changed int, err error) {
	job, err := jobIn(r)
	if err != nil {
		return 0, err
	}
	changed, err = queue.New(c, r.FormValue("queue")).Remove(ctx, job)
	if err == nil && changed == 0 {
		return 0, errNoJob
	}
	return changed, err
}

// retrySaga begins the next attempt at a step. The saga keeps who did it.
func retrySaga(ctx context.Context, c *client.Client, r *http.Request) (changed int, err error) {
	by := "the dashboard"
	if u := access.In(ctx); u != nil {
		by = cmp.Or(u.Name(), by)
	}
	return 1, saga.Correct(ctx, c, r.FormValue("saga"), r.FormValue("id"), saga.Retry, by, "in the dashboard")
}
