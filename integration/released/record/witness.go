package main

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/released"
	"github.com/ringraft/ringraft/rule"
)

// This file records a cluster with a witness, and writes counters, messages and long values.

// fillCountersAndMessages writes what fits the small limits of all recorded clusters.
func (c *cluster) fillCountersAndMessages(ctx context.Context, name, user string) {
	check(c.client.SetRule(ctx, rule.Rule{Prefix: name + "codes:", NoRedelivery: true}, false))
	check(c.client.SetRule(ctx, rule.Rule{Prefix: "@db3:spared:", NoFlush: true}, false))
	conn := c.dial("n2")
	defer conn.Close()
	conn.do("ACL", "SETUSER", user, "~config")
	conn.do("SETNX", name+"hits", "0")
	conn.do("EVAL", "redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', 'news', 'hit')", "1", name+"hits")
	conn.do("SELECT", "3")
	conn.do("SET", name+"flushed", "one by one")
	conn.do("FLUSHDB")
}

// recordWitness records a cluster with Redis's slots, a witness and the larger limits. Its archive and a backup are beside its nodes.
func recordWitness(ctx context.Context, c *cluster, path string) {
	archive := filepath.Join(c.dir, released.ArchiveDir)
	check(os.Mkdir(archive, 0o700))
	c.run(ctx, "cluster", "config", "set", "archive", archive)
	name := c.fillValues(ctx, "snapshot")
	c.fillCollections(name)
	c.fillCoordination(ctx, name)
	c.fillQueues(ctx, name)
	c.fillPartsAndFlushes(name)
	c.snapshotWitness(ctx)
	c.fillLongValues("log")

	c.run(ctx, "snapshot", "save", filepath.Join(c.dir, released.BackupFile))
	c.run(ctx, "cluster", "config", "set", "archive", "none") // tests must not write there
	time.Sleep(3 * time.Second)                               // until the pages of replaced values are gone
	saveView(ctx, c, path)
	status := must(direct.Of(c.client).Status(ctx))
	c.kill()
	save(c, path, status)
}

// snapshotWitness returns when the witness has fetched a snapshot. For that, its log must be longer than the state.
func (c *cluster) snapshotWitness(ctx context.Context) {
	fetched := filepath.Join(c.dir, released.Witness, "groups", "[1-9]*", "snapshots", "*[0-9]")
	for len(must(filepath.Glob(fetched))) == 0 {
		check(ctx.Err())
		c.fillLongValues("snapshot")
		c.signal("n1", syscall.SIGUSR1)
		c.signal("n2", syscall.SIGUSR1)
		time.Sleep(8 * time.Second)
	}
}

func (c *cluster) fillLongValues(part string) {
	conn := c.dial("n1")
	defer conn.Close()
	for _, command := range released.LongWrites(part) {
		conn.do(command...)
	}
}
