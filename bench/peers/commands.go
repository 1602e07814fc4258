package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// commands are the cases that redis-benchmark measures. The reads are first, so that no snapshot or log rewrite runs beside them.
func commands() (list []measure) {
	add := func(name string, b benchmark) {
		name = fmt.Sprintf("%s, %d connections", name, b.connections)
		if b.pipeline > 1 {
			name += fmt.Sprint(" × ", b.pipeline)
		}
		list = append(list, measure{name, []string{opsPerS, leaderCPU, followerCPU}, func(ctx context.Context, c *cluster) ([]reading, error) {
			if b.database != 0 {
				err := errors.Join(c.fillDatabase(ctx, b.database, 0, keySpace, stringKeys()), c.await(ctx, c.atRest))
				if err != nil {
					return nil, err
				}
			}
			return b.run(ctx, c, c.lab.duration)
		}})
	}
	add("GET", benchmark{command: "-t get", connections: 50, pipeline: 1})
	add("GET", benchmark{command: "-t get", connections: 50, pipeline: 16})
	add("GET in database 1", benchmark{command: "-t get", connections: 50, pipeline: 16, database: 1})
	add("HGET", benchmark{command: "HGET read:hash element:__rand_int__", connections: 50, pipeline: 16})
	add("LRANGE of ten", benchmark{command: "LRANGE read:list 0 9", connections: 50, pipeline: 16})
	add("ZRANGE of ten", benchmark{command: "ZRANGE read:zset 0 9", connections: 50, pipeline: 16})
	add("SET", benchmark{command: "-t set", connections: 256, pipeline: 1})
	add("SET at a follower", benchmark{command: "-t set", connections: 256, pipeline: 1, atFollower: true})
	add("HSET", benchmark{command: "-t hset", connections: 256, pipeline: 1})
	add("LPUSH", benchmark{command: "-t lpush", connections: 256, pipeline: 1})
	add("ZADD", benchmark{command: "-t zadd", connections: 256, pipeline: 1})
	add("SET", benchmark{command: "-t set", connections: 50, pipeline: 16})
	add("MSET of ten", benchmark{command: "-t mset", connections: 50, pipeline: 1})
	return list
}

// withCommandData stores all that commands read, so that no read misses.
func withCommandData(start starter) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		c, err := start(ctx, l)
		if err != nil {
			return nil, err
		}
		return c, errors.Join(
			c.fill(ctx, 0, keySpace, stringKeys()), c.fill(ctx, 0, keySpace, hashFields("read:hash")),
			c.fill(ctx, 0, 1000, listElements("read:list")), c.fill(ctx, 0, 1000, zsetMembers("read:zset")), c.await(ctx, c.atRest))
	}
}

// atRest returns nil if no server is busy. Replicas of Redis still work after their primary has answered.
func (c *cluster) atRest(ctx context.Context) error {
	const window = 300 * time.Millisecond
	before, err := c.cpuTimes()
	if err != nil {
		return err
	}
	pause(ctx, window)
	after, err := c.cpuTimes()
	if err == nil && slices.Max(after.since(before)) > window/10 {
		return errors.New("a server is still busy")
	}
	return err
}
