package main

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
)

// The row reads: pipelined reads of all data types. Each finds its key and its element.

const (
	smallCollections = keySpace / 5 // of each type
	smallElements    = 10
)

// placeholders are the words of a template that stand for a random name, and how many names there are.
var placeholders = map[string]struct {
	prefix string
	names  int
}{
	"key": {"key", keySpace}, "expiring": {"expiring", keySpace}, "element": {"element", keySpace}, "field": {"f", smallElements},
	"hash": {"hash", smallCollections}, "list": {"list", smallCollections}, "set": {"set", smallCollections}, "zset": {"zset", smallCollections},
}

// inTurn returns commands that follow some templates, one after the other.
func inTurn(templates ...string) func(position int) []string {
	return func(position int) []string {
		words := strings.Fields(templates[position%len(templates)])
		for i, word := range words {
			if p, isRandom := placeholders[word]; isRandom {
				words[i] = numbered(p.prefix, rand.IntN(p.names))
			}
		}
		return words
	}
}

func readLoads() []measure {
	read := func(name string, templates ...string) measure {
		return usualPipelines(inTurn(templates...)).named(name)
	}
	return []measure{
		read("GET", "GET key"),
		byRedisBenchmark("GET"),
		read("EXISTS", "EXISTS key"),
		read("TTL", "TTL expiring"),
		read("GET, TTL, HGET and EXISTS", "GET key", "TTL expiring", "HGET hash field", "EXISTS key"),
		read("MGET of ten", "MGET"+strings.Repeat(" key", 10)),
		read("small HGET", "HGET hash field"),
		read("small HGETALL", "HGETALL hash"),
		read("small LRANGE", "LRANGE list 0 9"),
		read("small SISMEMBER", "SISMEMBER set field"),
		read("small ZRANGE", "ZRANGE zset 0 9"),
		read("large HGET", "HGET read:hash element"),
		read("large LRANGE", "LRANGE read:list 0 9"),
		read("large ZSCORE", "ZSCORE read:zset element"),
		read("large ZRANGE", "ZRANGE read:zset 0 9"),
	}
}

func byRedisBenchmark(command string) measure {
	b := benchmark{command: "-t " + strings.ToLower(command), connections: 50, pipeline: 16}
	run := func(ctx context.Context, c *cluster) ([]reading, error) { return b.run(ctx, c, c.lab.duration) }
	return measure{command + " by redis-benchmark, 50 × 16", []string{opsPerS, leaderCPU, followerCPU}, run}
}

// tenElements fills one collection for each number. element returns the arguments for a field.
func tenElements(command, prefix string, element func(field string) []string) filling {
	return filling{[]string{command}, 1, func(n int) []string {
		words := []string{numbered(prefix, n)}
		for i := range smallElements {
			words = append(words, element(numbered("f", i))...)
		}
		return words
	}}
}

func withReadData(start starter) starter {
	value := strings.Repeat("v", valueSize)
	expiring := filling{[]string{"SET"}, 1, func(n int) []string { return []string{numbered("expiring", n), value, "EX", "90000"} }}
	start = withData(start, keySpace, stringKeys(), expiring, hashFields("read:hash"), listElements("read:list"), zsetMembers("read:zset"))
	alone := func(field string) []string { return []string{field} }
	return withData(start, smallCollections,
		tenElements("HSET", "hash", func(field string) []string { return []string{field, value[:16]} }),
		tenElements("RPUSH", "list", alone),
		tenElements("SADD", "set", alone),
		tenElements("ZADD", "zset", func(field string) []string { return []string{strconv.Itoa(rand.IntN(keySpace)), field} }),
	)
}

// withData stores so many elements of each filling, and lets the system come to rest.
func withData(start starter, elements int, fillings ...filling) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		c, err := start(ctx, l)
		if err != nil {
			return nil, err
		}
		for _, f := range fillings {
			if err := c.fill(ctx, 0, elements, f); err != nil {
				return nil, err
			}
		}
		return c, c.await(ctx, c.atRest)
	}
}
