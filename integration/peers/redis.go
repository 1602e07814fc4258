package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

const (
	redis  = "redis"
	valkey = "valkey"
)

// startRedis starts a server that writes nothing to disk.
func startRedis(ctx context.Context, l *lab) (*cluster, error) {
	return l.startWithReplicas(ctx, 0, "--appendonly", "no")
}

// startReplicated starts a server with two replicas, which all sync every write, and
// waits until the replicas follow. A write waits for no replica.
func startReplicated(ctx context.Context, l *lab) (*cluster, error) {
	return l.startWithReplicas(ctx, 2, "--appendonly", "yes", "--appendfsync", "always")
}

// startVolatile starts Redis as most caches run it: with one replica, and without a log.
func startVolatile(ctx context.Context, l *lab) (*cluster, error) {
	return l.startWithReplicas(ctx, 1, "--appendonly", "no")
}

func (l *lab) startWithReplicas(ctx context.Context, replicas int, flags ...string) (*cluster, error) {
	addresses, err := freeAddresses(1 + replicas)
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: l, resp: addresses, loader: ringraft, loadArgs: []string{"bench", "--resp", addresses[0]}}
	primary, err := l.delayed(addresses[0])
	if err != nil {
		return nil, err
	}
	host, port, _ := strings.Cut(primary[0], ":")
	for i, address := range addresses {
		args := append([]string{"--repl-diskless-sync-delay", "0"}, flags...)
		if i > 0 {
			args = append(args, "--replicaof", host, port)
		}
		if err := c.startServer(address, args...); err != nil {
			return nil, err
		}
	}
	return c, c.await(ctx, func(ctx context.Context) error { return c.redisFollowed(ctx, replicas) })
}

func (c *cluster) startServer(address string, args ...string) error {
	host, port, _ := strings.Cut(address, ":")
	if _, found := c.lab.tools[c.lab.system]; !found {
		return skipped{c.lab.system + "-server is not installed"}
	}
	return c.start(c.lab.system+"-"+port, c.lab.system, slices.Concat([]string{"--bind", host, "--save", ""}, c.lab.security.redisFlags(port), args)...)
}

// replicaCaughtUp returns nil if a replica has all that its primary had at the start of the call.
func (c *cluster) replicaCaughtUp(ctx context.Context, node int) error {
	var offsets []int64
	for _, address := range []string{c.primary(), c.resp[node]} {
		fields, err := c.infoFields(ctx, address, "replication")
		if err != nil {
			return err
		}
		if fields["master_link_status"] == "down" {
			return fmt.Errorf("%s does not follow its primary yet", address)
		}
		offset, err := strconv.ParseInt(fields["master_repl_offset"], 10, 64)
		if err != nil {
			return fmt.Errorf("reading the offset of %s: %w", address, err)
		}
		offsets = append(offsets, offset)
	}
	if offsets[1] < offsets[0] {
		return fmt.Errorf("%s is %d bytes behind", c.resp[node], offsets[0]-offsets[1])
	}
	return nil
}

// redisIdle returns nil if no server writes a dump or rewrites its log, or is about to.
func (c *cluster) redisIdle(ctx context.Context) error {
	for _, address := range c.resp {
		fields, err := c.infoFields(ctx, address, "persistence")
		if err != nil {
			return err
		}
		for _, name := range []string{"rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled"} {
			if fields[name] != "0" {
				return fmt.Errorf("%s has %s:%s", address, name, fields[name])
			}
		}
	}
	return nil
}

// saveDump has the primary write a dump, and waits for its end.
func (c *cluster) saveDump(ctx context.Context) error {
	err := c.awaitWithin(ctx, changeWait, readyPoll, func(ctx context.Context) error {
		_, err := c.call(ctx, c.primary(), resp.Command("BGSAVE"), 1) // refused during a rewrite of the log
		return err
	})
	if err != nil {
		return err
	}
	var status string
	err = c.awaitWithin(ctx, changeWait, readyPoll, func(ctx context.Context) error {
		fields, err := c.infoFields(ctx, c.primary(), "persistence")
		if err == nil && fields["rdb_bgsave_in_progress"] != "0" {
			return errors.New("BGSAVE is in progress")
		}
		status = fields["rdb_last_bgsave_status"]
		return err
	})
	if err == nil && status != "ok" {
		return fmt.Errorf("BGSAVE ended with the status %q: check the free memory and disk space", status)
	}
	return err
}

// redisFollowed returns nil once so many replicas follow the primary.
func (c *cluster) redisFollowed(ctx context.Context, replicas int) error {
	info, err := c.call(ctx, c.primary(), resp.Command("INFO", "replication"), 1)
	if err != nil {
		return err
	}
	online := strings.Count(info, "state=online")
	if online < replicas {
		return fmt.Errorf("%d of %d replicas follow", online, replicas)
	}
	return nil
}
