package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// This file has the features of the row sweep in which something reaches a receiver. A call sends one thing, and receives one.

// deliveryWait is how long a call waits for that.
const deliveryWait = 20 * time.Second

var errNothingCame = errors.New("nothing was delivered")

func deliveryFeatures() []feature {
	return []feature{
		{name: "publish", redis: func(in input) [][]string { return words("PUBLISH", in.element(), in.value) }},
		{name: "do a job", http: doJobByHTTP, native: doJob},
		{name: "consume an event", http: consumeByHTTP, native: consume},
		{name: "watch a key", http: watchKeyByHTTP, native: watchKey},
		{name: "saga of three steps", native: runSaga},
	}
}

func doJob(ctx context.Context, c *client.Client, in input) error {
	jobs := queue.New(c, "jobs")
	if _, err := jobs.Push(ctx, queue.Job{Body: []byte(in.value)}); err != nil {
		return err
	}
	attempts, err := jobs.ClaimWithin(ctx, 1, time.Minute, "sweep", deliveryWait)
	if len(attempts) == 0 {
		return errors.Join(errNothingCame, err)
	}
	return attempts[0].Settle(ctx, queue.Done(nil))
}

func doJobByHTTP(send httpCall, in input) error {
	if err := send(http.MethodPost, "/-/queues/jobs", object{"value": in.value}, nil); err != nil {
		return err
	}
	var claimed struct{ Jobs []struct{ Job, Token uint64 } }
	err := send(http.MethodPost, "/-/claims/jobs", object{"jobs": 1, "wait": deliveryWait.String()}, &claimed)
	if len(claimed.Jobs) == 0 {
		return errors.Join(errNothingCame, err)
	}
	job := claimed.Jobs[0]
	return send(http.MethodPut, "/-/claims/jobs", object{"job": job.Job, "token": job.Token, "outcome": "done"}, nil)
}

// own returns a name that only the caller of this call uses.
func (in input) own() string { return fmt.Sprint("own:", in.run, ":", in.caller) }

func consume(ctx context.Context, c *client.Client, in input) error {
	outbox := c.OutboxAt(in.own())
	if _, err := outbox.Emit(ctx, in.own(), []byte(in.value)); err != nil {
		return err
	}
	batch, err := outbox.Take(ctx, "sweep", 1, deliveryWait, time.Minute)
	if len(batch.Events) == 0 {
		return errors.Join(errNothingCame, err)
	}
	return outbox.Settle(ctx, batch.Receipt)
}

func consumeByHTTP(send httpCall, in input) error {
	emit := object{"emit": object{"outbox": in.own(), "key": in.own(), "value": in.value}}
	if err := send(http.MethodPost, "/-/transactions", object{"then": []object{emit}}, nil); err != nil {
		return err
	}
	var batch struct {
		Events  []struct{}
		Receipt string
	}
	err := send(http.MethodPost, "/-/outboxes/"+in.own(), object{"group": "sweep", "limit": 1, "wait": deliveryWait.String()}, &batch)
	if len(batch.Events) == 0 {
		return errors.Join(errNothingCame, err)
	}
	return send(http.MethodPut, "/-/outboxes/"+in.own(), object{"receipt": batch.Receipt}, nil)
}

func watchKey(ctx context.Context, c *client.Client, in input) error {
	_, cursor, err := c.WatchBatch(ctx, in.own(), 1, 0)
	if err != nil {
		return err
	}
	if _, err = c.Set(ctx, in.own(), []byte(in.value)); err != nil {
		return err
	}
	events, _, err := c.WatchBatch(ctx, in.own(), 1, deliveryWait, client.WatchFrom(cursor))
	if len(events) == 0 {
		return errors.Join(errNothingCame, err)
	}
	return nil
}

func watchKeyByHTTP(send httpCall, in input) error {
	var batch struct {
		Events []struct{}
		Next   string
	}
	path := "/-/watch?key=" + in.own()
	if err := send(http.MethodGet, path, nil, &batch); err != nil {
		return err
	}
	if err := send(http.MethodPut, "/"+in.own(), []byte(in.value), nil); err != nil {
		return err
	}
	err := send(http.MethodGet, path+"&wait="+deliveryWait.String()+"&from="+batch.Next, nil, &batch)
	if len(batch.Events) == 0 {
		return errors.Join(errNothingCame, err)
	}
	return nil
}

// runSaga includes the start and the end of a worker.
func runSaga(ctx context.Context, c *client.Client, in input) error {
	shipped := false
	ship := func(context.Context, *saga.Call[string]) error {
		shipped = true
		return nil
	}
	nothing := saga.Nothing[string]
	order := saga.Saga[string]{
		Name:          in.own(),
		Compensatable: []saga.Step[string]{{Name: "reserve", Do: nothing, Undo: nothing}},
		Pivot:         saga.Step[string]{Name: "pay", Do: nothing},
		Retriable:     []saga.Step[string]{{Name: "ship", Do: ship}},
	}
	if _, err := order.Start(ctx, c, in.fresh(), in.value); err != nil {
		return err
	}
	err := order.Work(ctx, c, queue.Options{Workers: 1, UntilEmpty: true})
	if !shipped {
		return errors.Join(errNothingCame, err)
	}
	return err
}
