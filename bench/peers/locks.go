package main

import (
	"context"
	"fmt"
	"strconv"
)

// Locks: taking one and giving it back, and passing one on from holder to holder. And watches, with what they cost
// writers.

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
		list = append(list, measure{lockPairs(n), []string{opsPerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
			return c.lockAsRedisDoes(ctx, n)
		}})
	}
	return list
}

const deleteIfMine = "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end"

func (c *cluster) lockAsRedisDoes(ctx context.Context, clients int) ([]reading, error) {
	readings, err := c.repeat(ctx, clients, c.respAddresses(), func(conn *respConn, client, n int) (int, error) {
		key, token := fmt.Sprintf("lock:%d:%d", client, n%1000), strconv.Itoa(n)
		take := append(encode("SET", key, token, "NX", "PX", "30000"), encode("WAIT", "1", "0")...)
		give := append(encode("EVAL", deleteIfMine, "1", key, token), encode("WAIT", "1", "0")...)
		if _, err := conn.exchange(take, 2); err != nil {
			return 0, err
		}
		_, err := conn.exchange(give, 2)
		return 1, err
	})
	return readings[:min(1, len(readings))], err
}

// watched is writes beside so many watches of all keys.
func watched() []measure {
	var list []measure
	for _, n := range []int{0, 1, 10, 100} {
		m := loaded(fmt.Sprintf("64 writers beside %d watches", n), "--op", "set", "--clients", "64", "--watchers", strconv.Itoa(n))
		if n > 0 {
			m.units = append(m.units, eventsPerS)
		}
		list = append(list, m)
	}
	return list
}
