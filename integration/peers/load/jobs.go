package main

import (
	"context"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	jobWorkers = 64
	jobsName   = "jobs" // of the stream, its subject and its consumer, and of the task
)

// begun tells those who have pushed a job that a worker has it. Job bodies begin with a number.
var begun struct {
	last    atomic.Uint64
	waiting sync.Map // by number: a channel
}

// pushed pushes a job, and waits until a worker has it.
func pushed(ctx context.Context, value []byte, push func(body []byte) error) error {
	number, worked := begun.last.Add(1), make(chan struct{})
	begun.waiting.Store(number, worked)
	defer begun.waiting.Delete(number)
	if err := push(append(binary.BigEndian.AppendUint64(nil, number), value...)); err != nil {
		return err
	}
	select {
	case <-worked:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func work(body []byte) {
	if worked, waits := begun.waiting.LoadAndDelete(binary.BigEndian.Uint64(body)); waits {
		close(worked.(chan struct{}))
	}
}

// natsJobs is a stream that is a work queue.
type natsJobs struct {
	natsKV
	js jetstream.JetStream
}

func openNATSJobs(ctx context.Context, endpoint string) (store, error) {
	_, js, err := natsConn(endpoint)
	if err != nil {
		return nil, err
	}
	c, err := js.CreateOrUpdateConsumer(ctx, jobsName, jetstream.ConsumerConfig{Durable: jobsName, AckPolicy: jetstream.AckExplicitPolicy})
	if err != nil {
		return nil, err
	}
	_, err = c.Consume(func(m jetstream.Msg) { // until the process ends
		work(m.Data())
		_ = m.Ack() // else the job comes again
	})
	return natsJobs{js: js}, err
}

func natsJobsLeads(ctx context.Context, endpoint string) (bool, error) {
	return natsStreamLeads(ctx, endpoint, jobsName, func(ctx context.Context, js jetstream.JetStream) error {
		_, err := js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{
			Name: jobsName, Subjects: []string{jobsName}, Replicas: replicas, Storage: jetstream.FileStorage, Retention: jetstream.WorkQueuePolicy,
		})
		return err
	})
}

func (n natsJobs) job(ctx context.Context, value []byte) error {
	return pushed(ctx, value, func(body []byte) error {
		_, err := n.js.Publish(ctx, jobsName, body)
		return err
	})
}

// asynqJobs is a queue of Asynq in Redis.
type asynqJobs struct {
	natsKV // which it has not
	*asynq.Client
}

// openAsynq starts an eighth of the workers, since there are eight connections. One server claims its jobs one after the other.
func openAsynq(_ context.Context, endpoint string) (store, error) {
	at := asynq.RedisClientOpt{Addr: endpoint}
	config := asynq.Config{Concurrency: jobWorkers / 8, LogLevel: asynq.FatalLevel, TaskCheckInterval: 10 * time.Millisecond}
	err := asynq.NewServer(at, config).Start(asynq.HandlerFunc(func(_ context.Context, t *asynq.Task) error { // until the process ends
		work(t.Payload())
		return nil
	}))
	return asynqJobs{Client: asynq.NewClient(at)}, err
}

func asynqServes(_ context.Context, endpoint string) (bool, error) {
	c := asynq.NewClient(asynq.RedisClientOpt{Addr: endpoint})
	err := c.Ping()
	return err == nil, c.Close()
}

func (a asynqJobs) job(ctx context.Context, value []byte) error {
	return pushed(ctx, value, func(body []byte) error {
		_, err := a.EnqueueContext(ctx, asynq.NewTask(jobsName, body))
		return err
	})
}
