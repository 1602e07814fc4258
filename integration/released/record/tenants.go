package main

import (
	"context"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/rule"
)

// This file writes high databases with their rules and users, and named keyspace events.

func (c *cluster) fillTenants(ctx context.Context, name, part string) {
	check(direct.Of(c.client).SetConfig(ctx, "databases", "1024"))
	check(c.client.SetRule(ctx, rule.Rule{Prefix: "@db700:", Evict: "never"}, false))
	conn := c.dial("n2")
	defer conn.Close()
	conn.do("ACL", "SETUSER", "tenant-"+part, "on", ">short", "~*:cart:*", "&news.[ab]?", "+@read", "db=700")
	conn.do("SELECT", "700")
	conn.do("SET", name+"tenant", "stays")
	conn.do("SELECT", "701")
	conn.do("SET", name+"tenant", "is flushed")
	conn.do("FLUSHDB")
}

// fillNamedSeries writes while a client subscribes to keyspace events. Otherwise the log might have no names.
func (c *cluster) fillNamedSeries(name string) {
	listener := c.dial("n2")
	defer listener.Close()
	listener.do("PSUBSCRIBE", "__keyevent*")
	conn := c.dial("n2")
	defer conn.Close()
	conn.do("RPUSH", name+"named", "in a series")
	conn.do("XADD", name+"named-stream", "1-1", "in", "a transaction")
}
