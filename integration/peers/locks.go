package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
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
	return c.repeat(ctx, clients, func(conn *respConn, client, n int) (int, error) {
		key, token := fmt.Sprintf("lock:%d:%d", client, n%1000), strconv.Itoa(n)
		take := append(resp.Command("SET", key, token, "NX", "PX", "30000"), resp.Command("WAIT", "1", "0")...)
		give := append(resp.Command("EVAL", deleteIfMine, "1", key, token), resp.Command("WAIT", "1", "0")...)
		if err := conn.exchange(take, 2); err != nil {
			return 0, err
		}
		err := conn.exchange(give, 2)
		return 1, err
	})
}

// repeat lets clients do something again and again, one thing after the other. once returns how many operations it was.
func (c *cluster) repeat(ctx context.Context, clients int, once func(conn *respConn, client, n int) (int, error)) ([]reading, error) {
	var all sync.WaitGroup
	done, times, failed := make([]int, clients), make([][]float64, clients), make([]error, clients)
	conns := make([]*respConn, clients)
	for i := range conns {
		var err error
		if conns[i], err = c.dial(ctx, c.primary()); err != nil {
			return nil, err
		}
		defer conns[i].Close()
	}
	start := time.Now().Add(warmup)
	end := start.Add(c.lab.duration)
	meanwhile := watchBusy()
	for i, conn := range conns {
		all.Go(func() {
			for n := 0; time.Now().Before(end) && failed[i] == nil; n++ {
				sent := time.Now()
				var ops int
				if ops, failed[i] = once(conn, i, n); sent.After(start) {
					done[i] += ops
					times[i] = append(times[i], time.Since(sent).Seconds()*1000)
				}
			}
		})
	}
	all.Wait()
	b := meanwhile()
	total := 0
	for _, n := range done {
		total += n
	}
	sorted := slices.Concat(times...)
	if err := errors.Join(failed...); err != nil || len(sorted) == 0 {
		return nil, errors.Join(err, ctx.Err(), errors.New("the load did not run to its end"))
	}
	slices.Sort(sorted)
	return []reading{{opsPerS, float64(total) / c.lab.duration.Seconds(), b}, {p99, sorted[len(sorted)*99/100], b}}, nil
}
