package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

// The row production has the set-up of docs/production.md.

func inProduction(start starter) starter { return withData(secured(start), keySpace, stringKeys()) }

// startArchiving starts three nodes with Sentinels, a memory limit and an archive.
func startArchiving(ctx context.Context, l *lab) (*cluster, error) { return startArchivingWith(ctx, l) }

func startCache(ctx context.Context, l *lab) (*cluster, error) {
	return startArchivingWith(ctx, l, "--cache")
}

func startArchivingWith(ctx context.Context, l *lab, flags ...string) (*cluster, error) {
	archive, err := l.directory()
	if err != nil {
		return nil, err
	}
	l.undo = append(l.undo, func() { _ = os.RemoveAll(archive) }) // close tries again, and reports it
	members, err := newMembers(launcher.Localhost, 3, "--resp", "--sentinel")
	if err != nil {
		return nil, err
	}
	flags = append(flags, "--resp-mode", "standalone", "--slots", "redis", "--memory", "1GiB", "--archive", archive)
	return l.form(ctx, defaultGroups, members, flags...)
}

// startWithoutRewrites is startReplicated for a Redis that lets its log grow, see withoutRewrites.
func startWithoutRewrites(ctx context.Context, l *lab) (*cluster, error) {
	c, err := startReplicated(ctx, l)
	if err != nil {
		return nil, err
	}
	return c, c.rewriteLogsAt(ctx, 0)
}

func productionLoads() []measure {
	get := inTurn("GET key")
	set := inTurn("SET key " + strings.Repeat("v", valueSize))
	tracked := usualPipelines(get)
	tracked.greeting = []string{"CLIENT", "TRACKING", "ON"}
	loads := []measure{
		pipelines{connections: 50, depth: 1, command: get}.named("GET"),
		usualPipelines(get).named("GET"),
		byRedisBenchmark("GET"),
		tracked.named("GET with tracking"),
	}
	for _, p := range []pipelines{{connections: 1, depth: 1}, {connections: 50, depth: 1}, {connections: 256, depth: 1}, {connections: 50, depth: 16}} {
		p.command = set
		loads = append(loads, p.named("SET"))
		p.waits = true
		loads = append(loads, p.named("SET beside WAIT 1"))
	}
	return append(loads,
		withKeyspaceEvents(usualPipelines(set).named("SET with the events KEA")),
		measure{"a full cache with 90 % reads, 50 × 16", []string{opsPerS, leaderCPU, followerCPU}, readFullCache},
	)
}

func besideVolatileRedis(name string) []measure {
	return []measure{{name + " beside one replica and no AOF, 50 × 16", []string{opsPerS, leaderCPU, followerCPU}, readFullCache}}
}

func withKeyspaceEvents(m measure) measure {
	return measure{m.name, m.units, func(ctx context.Context, c *cluster) ([]reading, error) {
		if err := c.configure(ctx, "notify-keyspace-events", "KEA"); err != nil {
			return nil, err
		}
		readings, err := m.measure(ctx, c)
		return readings, errors.Join(err, c.configure(ctx, "notify-keyspace-events", ""))
	}}
}

func (c *cluster) configure(ctx context.Context, name, value string) error {
	_, err := c.call(ctx, c.primary(), resp.Command("CONFIG", "SET", name, value), 1)
	return err
}

// readFullCache has Zipf reads of mixed sizes, of which about half fit. It evicts the other data, so it is the last case.
func readFullCache(ctx context.Context, c *cluster) ([]reading, error) {
	const limit = 50 << 20 // bytes
	err := errors.Join(c.configure(ctx, "maxmemory-policy", "allkeys-lru"), c.configure(ctx, "maxmemory", strconv.Itoa(limit)))
	if err != nil {
		return nil, err
	}
	const cache = "--zipf 0.99 --value-size 100:70,1000:25,10000:5 --ttl 1h --clients 50 --pipeline 16"
	if _, err := redisProtocol.load(ctx, c, c.lab.duration, cache+" --reads 10%"); err != nil { // all keys, and then the hot ones
		return nil, err
	}
	r, err := redisProtocol.load(ctx, c, c.lab.duration, cache+" --reads 90% --no-fill")
	if err == nil && r.Errors+r.Unknown > 0 {
		err = fmt.Errorf("%d requests failed", r.Errors+r.Unknown)
	}
	return append([]reading{r.read(opsPerS, r.OpsPerS)}, r.cost()...), err
}
