package redisclients

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

// insist repeats a call until it succeeds, as programs do while their node is away.
func insist(call func() error) error {
	for ends := time.Now().Add(patience); ; {
		err := call()
		if err == nil || time.Now().After(ends) {
			return err
		}
		<-time.After(10 * time.Millisecond)
	}
}

// asynqWork sends jobs of which some are delayed, and some fail at first. Asynq gives a job back to the queue if the worker's node dies,
// but only after a minute. So the work does not wait for those.
func asynqWork(until context.Context, address string, j *job) (err error) {
	const atOnce = 20 // jobs that are not done yet
	connection := asynq.RedisClientOpt{Addr: address, DB: 6}
	client, inspector := asynq.NewClient(connection), asynq.NewInspector(connection)
	defer client.Close()
	defer inspector.Close()

	var mu sync.Mutex
	open := map[int]int{} // jobs that are not done, and how often they were tried
	server := asynq.NewServer(connection, asynq.Config{
		Concurrency: 2, LogLevel: asynq.FatalLevel, TaskCheckInterval: 10 * time.Millisecond, DelayedTaskCheckInterval: 100 * time.Millisecond,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	if err := insist(func() error {
		return server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
			job, err := strconv.Atoi(string(task.Payload()))
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			if tried, ok := open[job]; ok && job%3 == 1 && tried == 0 {
				open[job]++
				return errors.New("the first attempt fails")
			} else if ok {
				delete(open, job)
				j.report("done")
			}
			return nil
		}))
	}); err != nil {
		return err
	}
	defer server.Shutdown()

	id := func(job int) string { return fmt.Sprint("mail-", job) }
	remaining := func() (jobs []int) {
		mu.Lock()
		defer mu.Unlock()
		for job := range open {
			jobs = append(jobs, job)
		}
		return jobs
	}
	for job := 0; until.Err() == nil; job++ {
		mu.Lock()
		open[job] = 0
		mu.Unlock()
		options := []asynq.Option{asynq.TaskID(id(job))} // so a job that is sent again after a lost answer is the same one
		if job%3 == 2 {
			options = append(options, asynq.ProcessIn(time.Second))
		}
		if err := insist(func() error {
			_, err := client.Enqueue(asynq.NewTask("mail", []byte(strconv.Itoa(job))), options...)
			if errors.Is(err, asynq.ErrTaskIDConflict) {
				return nil
			}
			return err
		}); err != nil {
			return fmt.Errorf("sending job %d: %w", job, err)
		}
		if err := insist(func() error {
			if n := len(remaining()); n >= atOnce {
				return fmt.Errorf("%d jobs are open", n)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return insist(func() error {
		for _, job := range remaining() {
			if info, err := inspector.GetTaskInfo("default", id(job)); err != nil || info.State != asynq.TaskStateActive {
				return fmt.Errorf("job %d is neither done nor kept: %+v, %w", job, info, err)
			}
		}
		return nil
	})
}

// goRedisWork has two consumers read a stream. They write what they have done, and acknowledge the entry, in one transaction.
func goRedisWork(until context.Context, address string, j *job) error {
	const stream, group, squares = "{stream}", "workers", "{stream}:squares"
	client := redis.NewClient(&redis.Options{Addr: address, DB: 7})
	defer client.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if err := insist(func() error { return client.XGroupCreateMkStream(ctx, stream, group, "0").Err() }); err != nil {
		return err
	}
	var consumers sync.WaitGroup
	defer func() {
		cancel()
		consumers.Wait()
	}()
	for i := range 2 {
		consumers.Go(func() {
			consumer := strconv.Itoa(i)
			for ctx.Err() == nil {
				// Entries whose reader got no answer are pending. After a second, somebody else takes them.
				entries, _, _ := client.XAutoClaim(ctx, &redis.XAutoClaimArgs{Stream: stream, Group: group, Consumer: consumer, MinIdle: time.Second, Start: "0"}).Result()
				read, _ := client.XReadGroup(ctx, &redis.XReadGroupArgs{Streams: []string{stream, ">"}, Group: group, Consumer: consumer, Count: 3, Block: 100 * time.Millisecond}).Result()
				for _, r := range read {
					entries = append(entries, r.Messages...)
				}
				for _, e := range entries {
					n, _ := strconv.Atoi(e.Values["n"].(string))
					_, _ = client.TxPipelined(ctx, func(p redis.Pipeliner) error {
						p.HSet(ctx, squares, n, n*n)
						p.XAck(ctx, stream, group, e.ID)
						return nil
					}) // if it fails, the entry stays pending
				}
			}
		})
	}
	for n := 0; ; n++ {
		if err := insist(func() error { return client.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: []any{"n", n}}).Err() }); err != nil {
			return err
		}
		if err := insist(func() error {
			if square, err := client.HGet(ctx, squares, strconv.Itoa(n)).Int(); err != nil || square != n*n {
				return fmt.Errorf("the square of %d is %d, %w", n, square, err)
			}
			return nil
		}); err != nil {
			return err
		}
		j.report("done")
		if until.Err() != nil {
			break
		}
	}
	return insist(func() error {
		if pending, err := client.XPending(ctx, stream, group).Result(); err != nil || pending.Count != 0 {
			return fmt.Errorf("entries are pending: %+v, %w", pending, err)
		}
		return nil
	})
}

// redsyncWork extends a lock again and again, which nobody else can take meanwhile.
func redsyncWork(until context.Context, address string, j *job) error {
	client := redis.NewClient(&redis.Options{Addr: address, DB: 8})
	defer client.Close()
	locks := redsync.New(goredis.NewPool(client))
	held := locks.NewMutex("held", redsync.WithExpiry(10*time.Minute))
	if err := insist(held.Lock); err != nil {
		return err
	}
	for until.Err() == nil {
		if err := insist(func() error { _, err := held.Extend(); return err }); err != nil {
			return fmt.Errorf("extending the lock: %w", err)
		}
		if err := insist(func() error {
			var taken *redsync.ErrTaken
			if err := locks.NewMutex("held").TryLock(); !errors.As(err, &taken) {
				return fmt.Errorf("a lock that is held: %w", err)
			}
			return nil
		}); err != nil {
			return err
		}
		j.report("done")
		<-time.After(writerPause)
	}
	_, err := held.Unlock()
	return err
}
