package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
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
	add("HSET", benchmark{command: "-t hset", connections: 50, pipeline: 16})
	add("ZADD", benchmark{command: "-t zadd", connections: 50, pipeline: 16})
	add("MSET of ten", benchmark{command: "-t mset", connections: 50, pipeline: 1})
	list = append(list, withoutRewrites("SET"), withoutRewrites("HSET"), withoutRewrites("ZADD"))
	return append(list, measure{"SET EX in a full cache, 50 connections × 16", []string{opsPerS, leaderCPU, followerCPU}, fullCache})
}

// withoutRewrites is a case of pipelined writes in which Redis lets its log grow. Its rewrites take much of the shared cores, and a
// server with a large log seldom has one. Ringraft takes its snapshots as always.
func withoutRewrites(command string) measure {
	b := benchmark{command: "-t " + strings.ToLower(command), connections: 50, pipeline: 16}
	name := command + " beside no log rewrite, 50 connections × 16"
	return measure{name, []string{opsPerS, leaderCPU, followerCPU}, func(ctx context.Context, c *cluster) ([]reading, error) {
		if c.lab.system != redis && c.lab.system != valkey {
			return b.run(ctx, c, c.lab.duration)
		}
		if err := c.rewriteLogsAt(ctx, 0); err != nil {
			return nil, err
		}
		if err := c.await(ctx, c.redisIdle); err != nil {
			return nil, err
		}
		readings, err := b.run(ctx, c, c.lab.duration)
		return readings, errors.Join(err, c.rewriteLogsAt(ctx, defaultRewritePercent))
	}}
}

const defaultRewritePercent = 100

// rewriteLogsAt sets by how much the log of each Redis server grows until it is rewritten. 0 means never.
func (c *cluster) rewriteLogsAt(ctx context.Context, percent int) error {
	for _, address := range c.resp {
		_, err := c.call(ctx, address, resp.Command("CONFIG", "SET", "auto-aof-rewrite-percentage", strconv.Itoa(percent)), 1)
		if err != nil {
			return err
		}
	}
	return nil
}

// fullCache writes new keys with a time to live, so that each evicts another one. It replaces the data, so it is the last case.
func fullCache(ctx context.Context, c *cluster) ([]reading, error) {
	const limit = 2 * keySpace * valueSize // bytes
	if err := c.flushAndLimit(ctx, limit); err != nil {
		return nil, err
	}
	b := benchmark{command: "SET key:__rand_int__ " + strings.Repeat("v", valueSize) + " EX 3600", connections: 50, pipeline: 16, keys: 1000 * keySpace}
	if _, err := b.send(ctx, c, limit/valueSize); err != nil {
		return nil, err
	}
	return b.run(ctx, c, c.lab.duration)
}

// flushAndLimit removes all keys, and lets the system evict beyond that many bytes.
func (c *cluster) flushAndLimit(ctx context.Context, bytes int) error {
	ctx, cancel := context.WithTimeout(ctx, loadSlack)
	defer cancel() // closes the connection
	conn, err := c.dial(ctx, c.primary())
	if err != nil {
		return err
	}
	if err := conn.exchange(resp.Command("FLUSHALL"), 1); err != nil {
		return err
	}
	if err := c.await(ctx, c.atRest); err != nil {
		return err
	}
	if c.lab.system == redis || c.lab.system == valkey {
		err := conn.exchange(resp.Command("CONFIG", "SET", "maxmemory", strconv.Itoa(bytes), "maxmemory-policy", "allkeys-lru"), 1)
		return err
	}
	if err := c.insist(ctx, "cluster", "config", "set", "maxmemory-policy", "allkeys-lru"); err != nil {
		return err
	}
	return c.insist(ctx, "cluster", "config", "set", "max-bytes", strconv.Itoa(bytes))
}

// withCommandData stores all that commands read, so that no read misses.
func withCommandData(start starter) starter {
	start = withData(start, keySpace, stringKeys(), hashFields("read:hash"))
	return withData(start, 1000, listElements("read:list"), zsetMembers("read:zset"))
}

// atRest returns nil if no server is busy. Replicas of Redis still work after their primary has answered.
func (c *cluster) atRest(ctx context.Context) error {
	const window = 300 * time.Millisecond
	e, err := c.idleFor(ctx, window)
	if err == nil && slices.Max(e.cpu) > window/10 {
		return errors.New("a server is still busy")
	}
	return err
}
