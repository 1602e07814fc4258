package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

// Locks: taking one and giving it back, and passing one on from holder to holder.

const contended = "100 clients, one lock"

func lockPairs(clients int) string { return fmt.Sprintf("%d clients, locks of their own", clients) }

func locks() []measure {
	var list []measure
	for _, n := range []int{64, 256} {
		list = append(list, loaded(lockPairs(n), "--op", "lock", "--clients", strconv.Itoa(n)))
	}
	return list
}

// passedOn is a lock for which many wait. etcd's requests run into time limits there.
func passedOn() measure { return loaded(contended, "--op", "lock", "--clients", "100", "--keys", "1") }

// redisLocks are the locks that most programs use: SET NX PX, and a script that deletes the key if it has the value.
// Each waits until a replica has it.
func redisLocks() []measure {
	var list []measure
	for _, n := range []int{64, 256} {
		list = append(list, measure{lockPairs(n), []string{opsPerS, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
			return c.lockAsRedisDoes(ctx, n)
		}})
	}
	return list
}

const deleteIfMine = "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end"

func (c *cluster) lockAsRedisDoes(ctx context.Context, clients int) ([]reading, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // closes the connections
	conns, err := pipelines{connections: clients}.connect(ctx, c)
	if err != nil {
		return nil, err
	}
	times := make([][]float64, clients)
	lockAndUnlock := func(client, number int) error {
		sent := time.Now()
		key, token := fmt.Sprintf("lock:%d:%d", client, number%1000), strconv.Itoa(number)
		for _, command := range [][]string{{"SET", key, token, "NX", "PX", "30000"}, {"EVAL", deleteIfMine, "1", key, token}} {
			if err := conns[client].exchange(resp.AppendCommand(resp.Command(command...), "WAIT", "1", "0"), 2); err != nil {
				return err
			}
		}
		times[client] = append(times[client], milliseconds(time.Since(sent)))
		return nil
	}
	if _, err := closedLoop(warmup, clients, lockAndUnlock); err != nil {
		return nil, err
	}
	clear(times)
	meanwhile := watchBusy()
	pairs, err := closedLoop(c.lab.duration, clients, lockAndUnlock)
	if err != nil {
		return nil, err
	}
	b := meanwhile()
	sorted := slices.Sorted(slices.Values(slices.Concat(times...)))
	return []reading{{opsPerS, float64(pairs) / c.lab.duration.Seconds(), b}, {p99, sorted[len(sorted)*99/100], b}}, nil
}
