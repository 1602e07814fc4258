package web

import (
	"cmp"
	"context"
	"net/http"
	"strconv"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// This file changes queues, jobs and sagas for the user of a request.

// pause lets workers claim no more jobs of a queue, or lets them again.
func (d *Dashboard) pause(out http.ResponseWriter, r *http.Request) {
	do := queue.Queue.Resume
	if r.FormValue("paused") == "true" {
		do = queue.Queue.Pause
	}
	d.act(out, r, func(ctx context.Context, c *client.Client) (int, error) {
		return 1, do(queue.New(c, r.FormValue("queue")), ctx)
	})
}

// retryJobs lets a dead or delayed job begin at once. Without a number, it takes the first dead ones.
func (d *Dashboard) retryJobs(out http.ResponseWriter, r *http.Request) {
	d.change(out, r, queue.Queue.Retry)
}

func (d *Dashboard) removeJob(out http.ResponseWriter, r *http.Request) {
	d.change(out, r, queue.Queue.Remove)
}

func (d *Dashboard) change(out http.ResponseWriter, r *http.Request, do func(queue.Queue, context.Context, ...uint64) (int, error)) {
	var jobs []uint64
	if text := r.FormValue("job"); text != "" || r.Method == http.MethodDelete {
		job, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			http.Error(out, "job: a number is needed", http.StatusBadRequest)
			return
		}
		jobs = append(jobs, job)
	}
	d.act(out, r, func(ctx context.Context, c *client.Client) (int, error) {
		return do(queue.New(c, r.FormValue("queue")), ctx, jobs...)
	})
}

// retrySaga begins the next attempt at a step. The saga keeps who did it.
func (d *Dashboard) retrySaga(out http.ResponseWriter, r *http.Request) {
	d.act(out, r, func(ctx context.Context, c *client.Client) (int, error) {
		by := "the dashboard"
		if u := access.In(ctx); u != nil {
			by = cmp.Or(u.Name(), by)
		}
		return 1, saga.Correct(ctx, c, r.FormValue("saga"), r.FormValue("id"), saga.Retry, by, "in the dashboard")
	})
}

// act does something for the user of the request, and answers how many things have changed.
func (d *Dashboard) act(out http.ResponseWriter, r *http.Request, do func(context.Context, *client.Client) (int, error)) {
	serve := d.ask(askTime, func(ctx context.Context, c *client.Client, _ *http.Request) (any, error) {
		changed, err := do(ctx, c)
		if err == nil && changed == 0 {
			err = op.ErrNotFound
		}
		return struct {
			Changed int `json:"changed"`
		}{changed}, err
	})
	serve(out, r)
}
