package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// This file writes what a cache has: compressed values, a full group and load leases.

// learningTime is longer than a leader needs to learn a dictionary from a few values.
const learningTime = 13 * time.Second

// fillCompressed writes compressed values, first without a dictionary and then with one.
func (c *cluster) fillCompressed(ctx context.Context, name string) {
	prefix := name + "compressed:"
	check(c.client.SetRule(ctx, rule.Rule{Prefix: prefix, Compress: true}, false))
	time.Sleep(settle)
	began := time.Now()
	for i := 0; time.Since(began) < learningTime; i++ {
		must(c.client.Set(ctx, fmt.Sprint(prefix, i), []byte(row(i))))
		time.Sleep(50 * time.Millisecond)
	}
}

// row returns a value that compression shrinks.
func row(id int) string {
	return fmt.Sprintf(`{"id":%d,"kind":"article","state":"published","language":"en","tags":["cache","raft"],"text":%q}`, id, strings.Repeat("words ", 20))
}

// overfill writes more than the group of n1 can hold, and reads some keys again. It leaves that group full.
func (c *cluster) overfill(ctx context.Context, conn redisConn) {
	const pages, pageBytes = 300, 5000
	prefix := "full:" + c.tag(ctx, "n1")
	check(c.client.SetRule(ctx, rule.Rule{Prefix: prefix + "page:", Evict: "lru"}, false))
	check(c.client.SetRule(ctx, rule.Rule{Prefix: prefix + "row:", Evict: "lru", Compress: true}, false))
	time.Sleep(settle)
	for i := range pages {
		conn.do("SET", fmt.Sprint(prefix, "page:", c.round, ":", i), strings.Repeat("p", pageBytes))
		conn.do("SET", fmt.Sprint(prefix, "row:", c.round, ":", i), row(i))
		conn.do("GET", fmt.Sprint(prefix, "page:", c.round, ":", i%20))
	}
}

// claimLoad leaves a load lease, which lasts for a minute.
func (c *cluster) claimLoad(ctx context.Context, key string) {
	must(direct.Of(c.client).Ask(ctx, op.ClaimLoads{Loads: []op.Load{{Key: []byte(key)}}, Owner: 1, TTL: op.MaxLoadLease}, client.Local))
}
