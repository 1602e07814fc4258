package requests

// The workflows of queues and sagas.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// jobsWorkflow has all items in one queue. The id of a job is the item's name.
var jobsWorkflow = workflow{name: "jobs", steps: []step{
	{name: "push", covers: "queue|push http:push", stores: true, viaGo: goPush, viaHTTP: forEach(httpPush)},
	{name: "pause", covers: "queue|pause queue|status http:pauseQueue http:showQueue", viaGo: goPause, viaHTTP: httpPause},
	{name: "await", covers: "await-job", viaGo: goAwaitJob},
	{name: "list", covers: "queue|jobs http:listJobs", viaGo: goListJobs, viaHTTP: httpListJobs},
	{name: "claim", covers: "queue|claim http:claim", viaGo: goClaim, viaHTTP: httpClaim},
	{name: "replace", covers: "queue|save http:settle", stores: true, viaGo: forEach(goReplace), viaHTTP: forEach(httpReplace)},
	{name: "retry", covers: "queue|retry http:changeJobs", viaGo: inChunks(queue.Queue.Retry), viaHTTP: httpChangeJobs("retry")},
	{name: "work", covers: "queue|settle", stores: true, viaGo: goWork},
	{name: "find", covers: "queue|job", viaGo: forEach(goFindJob)},
	{name: "remove", covers: "queue|remove", viaGo: inChunks(queue.Queue.Remove), viaHTTP: httpChangeJobs("remove")},
	{name: "drop", viaGo: func(b *batch) error { return b.drop(b.prefix) }},
}}

func (b *batch) queue() queue.Queue { return queue.New(b.client, b.prefix) }

func (b *batch) drop(name string) error {
	existed, err := queue.New(b.client, name).Drop(b.ctx)
	return want(existed, true, err)
}

// goPush sends as many jobs in each call as the limits allow.
func goPush(b *batch) error {
	var jobs []queue.Job
	for i := range b.shape.keys {
		jobs = append(jobs, queue.Job{ID: b.name(i), Body: []byte(b.body(i)), Keep: lease})
	}
	for chunk := range slices.Chunk(jobs, min(queue.MaxJobs, 15*mib/b.shape.size)) {
		pushed, err := b.queue().PushAll(b.ctx, chunk)
		if err := want(len(pushed), len(chunk), err); err != nil {
			return err
		}
	}
	return nil
}

func httpPush(b *batch, i int) error {
	return b.send(http.MethodPost, "/-/queues/"+b.prefix, object{"id": b.name(i), "value": b.body(i), "keep": lease.String()})
}

func goPause(b *batch) error {
	paused := b.queue().Pause(b.ctx)
	status, err := b.queue().Status(b.ctx)
	return errors.Join(paused, want(status.Ready, b.shape.keys, err), b.queue().Resume(b.ctx))
}

func httpPause(b *batch) error {
	path := "/-/queues/" + b.prefix
	paused := b.send(http.MethodPut, path, object{"paused": true})
	status, err := b.call(http.MethodGet, path, nil)
	return errors.Join(paused, want(status.Ready, b.shape.keys, err), b.send(http.MethodPut, path, object{"paused": false}))
}

// goAwaitJob sends the operation by itself, since a claim sends it only if there is no job.
func goAwaitJob(b *batch) error {
	res, err := direct.Of(b.client).Ask(b.ctx, op.AwaitJob{Name: []byte(b.prefix), Wait: op.MaxWait}, client.Session)
	return want(res.Found, true, err)
}

func goListJobs(b *batch) error {
	describe := func(j queue.Stored) (string, string) { return j.ID, string(j.Body) }
	return checkList(b.newTally(b.body), b.queue().Jobs(b.ctx, queue.StateReady), describe)
}

func httpListJobs(b *batch) error {
	listed := b.newTally(b.body)
	for cursor := ""; ; {
		page, err := b.call(http.MethodGet, "/-/jobs/"+b.prefix+"?state=ready&limit=1000&cursor="+cursor, nil)
		if err != nil {
			return err
		}
		for _, job := range page.Jobs {
			listed.add(job.ID, job.Value)
		}
		cursor = page.Next
		if cursor == "" {
			return listed.check()
		}
	}
}

func goClaim(b *batch) error {
	claimed := b.newTally(b.body)
	for {
		jobs, err := b.queue().ClaimWithin(b.ctx, queue.MaxJobs, lease, "worker", 0)
		if err != nil {
			return err
		}
		if len(jobs) == 0 {
			return claimed.check()
		}
		for _, job := range jobs {
			i := claimed.add(job.ID, string(job.Body))
			b.numbers[i] = job.Number
			b.tokens[i] = job.Token
		}
	}
}

func httpClaim(b *batch) error {
	claimed := b.newTally(b.body)
	for {
		res, err := b.call(http.MethodPost, "/-/claims/"+b.prefix, object{"jobs": queue.MaxJobs, "lease": lease.String()})
		if err != nil {
			return err
		}
		if len(res.Jobs) == 0 {
			return claimed.check()
		}
		for _, job := range res.Jobs {
			i := claimed.add(job.ID, job.Value)
			b.numbers[i] = job.Job
			b.tokens[i] = job.Token
		}
	}
}

// goReplace gives a job a new body, and delays it.
func goReplace(b *batch, i int) error {
	return b.queue().Claimed(b.numbers[i], b.tokens[i]).Settle(b.ctx, queue.Next([]byte(b.newBody(i)), lease))
}

func httpReplace(b *batch, i int) error {
	outcome := object{"job": b.numbers[i], "token": b.tokens[i], "outcome": "next", "value": b.newBody(i), "time": lease.String()}
	return b.send(http.MethodPut, "/-/claims/"+b.prefix, outcome)
}

// inChunks returns the function of a step that changes as many jobs in each call as the limit allows.
func inChunks(change func(queue.Queue, context.Context, ...uint64) (int, error)) func(*batch) error {
	return func(b *batch) (all error) {
		for numbers := range slices.Chunk(b.numbers, queue.MaxJobs) {
			changed, err := change(b.queue(), b.ctx, numbers...)
			all = errors.Join(all, want(changed, len(numbers), err))
		}
		return all
	}
}

func httpChangeJobs(change string) func(*batch) error {
	return func(b *batch) (all error) {
		for numbers := range slices.Chunk(b.numbers, queue.MaxJobs) {
			var changed struct{ Jobs int }
			err := b.callInto(&changed, http.MethodPost, "/-/jobs/"+b.prefix, object{"change": change, "jobs": numbers})
			all = errors.Join(all, want(changed.Jobs, len(numbers), err))
		}
		return all
	}
}

var workOptions = queue.Options{Workers: callers, Lease: lease, UntilEmpty: true}

// goWork extends the lease of each job, and leaves its first body as its result.
func goWork(b *batch) error {
	worked := b.newTally(b.newBody)
	ctx, fail := context.WithCancelCause(b.ctx)
	defer fail(nil)
	err := b.queue().Work(ctx, func(ctx context.Context, a *queue.Attempt) error {
		i := worked.add(a.ID, string(a.Body))
		err := errors.Join(a.Extend(ctx, lease), a.Settle(ctx, queue.Done([]byte(b.body(i)))))
		if err != nil {
			fail(err)
		}
		return err
	}, workOptions)
	return errors.Join(err, context.Cause(ctx), worked.check())
}

func goFindJob(b *batch, i int) error {
	job, _, err := b.queue().Job(b.ctx, b.numbers[i])
	return want(string(job.Result), b.body(i), err)
}

// queuesWorkflow has a queue for each item, with a schedule.
var queuesWorkflow = workflow{name: "queues", steps: []step{
	{name: "schedule", covers: "queue|schedule", stores: true, viaGo: forEach(goSchedule), viaHTTP: forEach(httpSchedule)},
	{name: "list", covers: "scan-queues http:listQueues", viaGo: goListQueues, viaHTTP: httpListQueues},
	{name: "fire", covers: "queue|next queue|unschedule", stores: true, viaGo: forEach(goFire)},
	{name: "drop", covers: "http:dropQueue", viaGo: forEach(func(b *batch, i int) error { return b.drop(b.name(i)) }), viaHTTP: forEach(httpDrop)},
}}

const daily = "@every 24h"

func goSchedule(b *batch, i int) error {
	return queue.New(b.client, b.name(i)).Schedule(b.ctx, "tick", daily, queue.Job{Body: []byte(b.body(i))})
}

func httpSchedule(b *batch, i int) error {
	return b.send(http.MethodPost, "/-/queues/"+b.name(i), object{"schedule": "tick", "cron": daily, "value": b.body(i)})
}

func noBody(int) string { return "" }

func goListQueues(b *batch) error {
	return checkList(b.newTally(noBody), queue.All(b.ctx, b.client, b.prefix), func(s queue.Status) (string, string) { return s.Name, "" })
}

func httpListQueues(b *batch) error {
	res, err := b.call(http.MethodGet, "/-/queues?prefix="+b.prefix, nil)
	if err != nil {
		return err
	}
	listed := b.newTally(noBody)
	for _, q := range res.Queues {
		listed.add(q.Key, "")
	}
	return listed.checkFirstPage()
}

// goFire lets the job of a schedule begin at once. Its claim pushes the next job.
func goFire(b *batch, i int) error {
	q := queue.New(b.client, b.name(i))
	delayed, _, err := q.JobsPage(b.ctx, queue.StateDelayed, nil, 1)
	if err := want(len(delayed), 1, err); err != nil {
		return err
	}
	if _, err := q.Retry(b.ctx, delayed[0].Number); err != nil {
		return err
	}
	claimed, err := q.ClaimWithin(b.ctx, 1, lease, "worker", 0)
	if err := want(len(claimed), 1, err); err != nil {
		return err
	}
	existed, err := q.Unschedule(b.ctx, "tick")
	return errors.Join(want(string(claimed[0].Body), b.body(i), nil), want(existed, true, err))
}

func httpDrop(b *batch, i int) error { return b.send(http.MethodDelete, "/-/queues/"+b.name(i), nil) }

// sagasWorkflow has a saga for each item. Its one step replaces the data.
var sagasWorkflow = workflow{name: "sagas", steps: []step{
	{name: "start", stores: true, viaGo: forEach(goStartSaga)},
	{name: "list", covers: "http:listSagas", viaGo: goListSagas, viaHTTP: httpListSagas},
	{name: "correct", covers: "queue|take http:correctSaga", stores: true, viaGo: forEach(goCorrectSaga), viaHTTP: forEach(httpCorrectSaga)},
	{name: "work", stores: true, viaGo: goWorkOnSagas},
	{name: "find", covers: "queue|find http:showSaga", viaGo: forEach(goFindSaga), viaHTTP: forEach(httpFindSaga)},
	{name: "drop", viaGo: func(b *batch) error { return b.drop("saga/" + b.prefix) }},
}}

// saga adds the data that its step gets to a tally.
func (b *batch) saga(worked *tally) saga.Saga[string] {
	replace := func(_ context.Context, c *saga.Call[string]) error {
		*c.Data = b.newBody(worked.add(c.ID, *c.Data))
		return nil
	}
	return saga.Saga[string]{Name: b.prefix, Pivot: saga.Step[string]{Name: "replace", Do: replace}}
}

// sagaData returns the text in the JSON of a saga's data.
func sagaData(s saga.Running) (text string) {
	_ = json.Unmarshal(s.State.Data, &text) // other data differs from each body
	return text
}

func goStartSaga(b *batch, i int) error {
	started, err := b.saga(nil).Start(b.ctx, b.client, b.name(i), b.body(i))
	return want(started, true, err)
}

func goListSagas(b *batch) error {
	describe := func(s saga.Running) (string, string) { return s.ID, sagaData(s) }
	return checkList(b.newTally(b.body), saga.List(b.ctx, b.client, b.prefix), describe)
}

func httpListSagas(b *batch) error {
	res, err := b.call(http.MethodGet, "/-/sagas?name="+b.prefix, nil)
	if err != nil {
		return err
	}
	listed := b.newTally(b.body)
	for _, s := range res.Sagas {
		listed.add(s.ID, s.State.Data)
	}
	if res.More && len(res.Sagas)*b.shape.size > 16*mib { // a third of --client-memory is more than that, see docs/native/http.md
		return listed.checkCount(len(res.Sagas))
	}
	return listed.checkFirstPage()
}

func goCorrectSaga(b *batch, i int) error {
	return saga.Correct(b.ctx, b.client, b.prefix, b.name(i), saga.Retry, "ann", "")
}

func httpCorrectSaga(b *batch, i int) error {
	return b.send(http.MethodPost, "/-/sagas/"+b.prefix, object{"id": b.name(i), "correction": saga.Retry})
}

func goWorkOnSagas(b *batch) error {
	worked := b.newTally(b.body)
	return errors.Join(b.saga(worked).Work(b.ctx, b.client, workOptions), worked.check())
}

func goFindSaga(b *batch, i int) error {
	s, err := saga.Find(b.ctx, b.client, b.prefix, b.name(i))
	return want(s.Status()+sagaData(s), "done"+b.newBody(i), err)
}

func httpFindSaga(b *batch, i int) error {
	s, err := b.call(http.MethodGet, "/-/sagas/"+b.prefix+"?id="+b.name(i), nil)
	return want(s.Status+s.State.Data, "done"+b.newBody(i), err)
}
