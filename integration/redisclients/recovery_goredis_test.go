package redisclients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

func goPrograms() []program {
	activities := []string{"writes", "batches", "messages", "shard-messages"}
	return []program{{name: "go-redis", work: goRedisClusterWork, clients: []client{
		{name: "go-redis", modes: clusterModes, short: clusterModes, activities: activities, errorFree: plannedChanges, subscribersWaitOut: []fault{silent}},
		{name: "go-redis-replicas", modes: clusterModes, short: clusterModes, activities: activities, errorFree: plannedChanges, subscribersWaitOut: []fault{silent}},
		{name: "go-redis-defaults", modes: clusterModes, activities: activities, waitsOut: []fault{silent, kill}},
	}}}
}

func goRedisClusterWork(until context.Context, addresses string, j *job) error {
	var loops sync.WaitGroup
	for _, name := range j.clients {
		options := &redis.ClusterOptions{Addrs: strings.Split(addresses, ","), Password: j.login.password, TLSConfig: j.login.tls}
		if name != "go-redis-defaults" {
			options.ClusterStateReloadInterval = time.Second
			options.DialerRetries = 1
		}
		options.ReadOnly = name == "go-redis-replicas"
		c := goRedisClient{redis.NewClusterClient(options), name, j}
		defer c.Close()
		loops.Go(func() { c.repeat(until, "writes", c.write) })
		loops.Go(func() { c.repeat(until, "batches", c.writeBatch) })
		loops.Go(func() { c.listen(until) })
		for _, channel := range shardChannels {
			loops.Go(func() { c.followShardChannel(until, channel) })
		}
	}
	loops.Wait()
	return nil
}

type goRedisClient struct {
	*redis.ClusterClient
	name string
	job  *job
}

func (c goRedisClient) report(activity, format string, args ...any) {
	c.job.report(c.name + " " + activity + " " + fmt.Sprintf(format, args...))
}

// repeat counts rounds, and repeats one that fails.
func (c goRedisClient) repeat(until context.Context, activity string, round func(context.Context, int64) error) {
	for n := int64(0); until.Err() == nil; <-time.After(100 * time.Millisecond) {
		if err := round(context.WithoutCancel(until), n); err != nil {
			c.report(activity, "error %v", err)
			continue
		}
		c.report(activity, "done")
		n++
	}
}

func (c goRedisClient) write(ctx context.Context, n int64) error {
	return c.RPush(ctx, fmt.Sprint(c.name, ":", n%writerLists), n).Err()
}

// writeBatch adds n to twelve sets: by pipeline, transaction, script and single command. Their sizes show a lost write or an old read.
func (c goRedisClient) writeBatch(ctx context.Context, n int64) error {
	sizes, err := addToSets(ctx, c.ClusterClient, c.name+":batch", n)
	if err == nil && (slices.Min(sizes) != n+1 || slices.Max(sizes) != n+1) {
		c.report("batches", "wrong sizes %v, want %d", sizes, n+1)
	}
	return err
}

func (c goRedisClient) listen(until context.Context) {
	subscription := c.Subscribe(until, newsChannel)
	context.AfterFunc(until, func() { subscription.Close() })
	for message := range subscription.Channel() {
		c.report("messages", "done %s %s", message.Channel, message.Payload)
	}
}

// followShardChannel subscribes again when the server ends the subscription. go-redis does not, also with Redis.
func (c goRedisClient) followShardChannel(until context.Context, channel string) {
	for ; until.Err() == nil; <-time.After(100 * time.Millisecond) {
		subscription := c.SSubscribe(until, channel)
		stop := context.AfterFunc(until, func() { subscription.Close() })
		c.receiveUntilUnsubscribed(until, subscription)
		stop()
		subscription.Close()
		c.ReloadState(until)
	}
}

func (c goRedisClient) receiveUntilUnsubscribed(ctx context.Context, subscription *redis.PubSub) {
	for {
		received, err := subscription.Receive(ctx)
		if err != nil {
			return
		}
		switch r := received.(type) {
		case *redis.Message:
			c.report("shard-messages", "done %s %s", r.Channel, r.Payload)
		case *redis.Subscription:
			if r.Kind == "sunsubscribe" {
				return
			}
		}
	}
}

func addToSets(ctx context.Context, c *redis.ClusterClient, name string, member int64) (sizes []int64, err error) {
	var keys []string
	for k := range 12 {
		keys = append(keys, fmt.Sprint(name, ":", k))
	}
	addTo := func(keys []string) func(redis.Pipeliner) error {
		return func(p redis.Pipeliner) error {
			for _, key := range keys {
				p.SAdd(ctx, key, member)
			}
			return nil
		}
	}
	_, pipelineErr := c.Pipelined(ctx, addTo(keys[3:]))
	_, transactionErr := c.TxPipelined(ctx, addTo(keys[2:3]))
	script := c.Eval(ctx, "return redis.call('sadd', KEYS[1], ARGV[1])", keys[1:2], member)
	single := c.SAdd(ctx, keys[0], member)
	if err := errors.Join(pipelineErr, transactionErr, script.Err(), single.Err()); err != nil {
		return nil, err
	}
	for _, key := range keys {
		size, err := c.SCard(ctx, key).Result()
		if err != nil {
			return nil, err
		}
		sizes = append(sizes, size)
	}
	return sizes, nil
}
