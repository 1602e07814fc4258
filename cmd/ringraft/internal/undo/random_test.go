package undo

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/server"
)

// In these commands, K is a key, N a small number, B a large one and V a value. The words after * are repeated.
var randomCommands = [][]string{
	{"SET K V", "SET K V EX B", "SETNX K V", "APPEND K V", "SETBIT K B 1", "SETRANGE K 70000 V", "INCR K"},
	{"PFADD K * V"},
	{"HSET K * N V", "HSET K * B V", "HDEL K N", "HEXPIRE K B FIELDS 3 N N N"},
	{"RPUSH K * V", "LPUSH K V", "LTRIM K 1 -2", "LSET K 0 V"},
	{"SADD K * V", "SADD K * N", "SPOP K"},
	{"ZADD K * N V", "ZREMRANGEBYRANK K 0 N", "ZINCRBY K 0.5 N"},
	{"XADD K ID * N V", "XADD K ID f V", "XGROUP CREATE K g 0 MKSTREAM", "XREADGROUP GROUP g N COUNT 2 STREAMS K >", "XTRIM K MAXLEN N"},
	{"DEL K", "EXPIRE K B", "PERSIST K", "RENAME K K", "SELECT 0", "SELECT 3"},
}

var randomKeys = []string{"", "\x00\xff\n", "a:1", "a:2", "a:3", "a:4", "a:5", "{t}1", "{t}2", "{t}3", "{t}4", "{t}5", "b", "c"}

func (c *cluster) writeRandomly(random *rand.Rand, commands int) {
	for range commands {
		kind := random.IntN(len(randomCommands))
		pattern := randomCommands[kind][random.IntN(len(randomCommands[kind]))]
		head, repeated, _ := strings.Cut(pattern, "*")
		words := strings.Fields(head + strings.Repeat(repeated, []int{1, 3, 200}[random.IntN(3)]))
		var args []any
		for _, word := range words[1:] {
			args = append(args, randomArgument(random, word, kind))
		}
		_, err := c.redis.Do(words[0], args...)
		if _, refused := errors.AsType[redis.Error](err); !refused {
			c.must(err)
		}
	}
}

func randomArgument(random *rand.Rand, word string, kind int) any {
	types := len(randomCommands) - 1
	switch {
	case word == "K" && kind == types:
		return randomKeys[random.IntN(len(randomKeys))]
	case word == "K":
		return randomKeys[kind+types*random.IntN(2)]
	case word == "N":
		return random.IntN(6)
	case word == "B":
		return 10_000 + random.IntN(1_000_000)
	case word == "V":
		return fmt.Sprint("value", random.Uint32())
	case word == "ID":
		return "*"
	}
	return word
}

// contents returns all that Redis clients can see, but for the last ids of streams.
func (c *cluster) contents() map[string]string {
	all := map[string]string{}
	for _, db := range []int{3, 0} {
		c.do("SELECT", db)
		for _, key := range randomKeys {
			kind := c.do("TYPE", key)
			all[fmt.Sprint(db, "/", key)] = kind + " " + c.do("PEXPIRETIME", key) + " " + c.valueOf(key, kind)
		}
	}
	return all
}

func (c *cluster) valueOf(key, kind string) string {
	switch kind {
	case "hash":
		return c.do("HGETALL", key) + c.do("HPEXPIRETIME", key, "FIELDS", 6, 0, 1, 2, 3, 4, 5)
	case "list":
		return c.do("LRANGE", key, 0, -1)
	case "set":
		return c.do("SMEMBERS", key)
	case "zset":
		return c.do("ZRANGE", key, 0, -1, "WITHSCORES")
	case "stream":
		pending, _ := c.redis.Do("XPENDING", key, "g") // the error of a missing group counts as contents
		groups, _, _ := strings.Cut(c.do("XINFO", "GROUPS", key), "lag")
		return c.do("XRANGE", key, "-", "+") + groups + text(pending)
	}
	return c.do("GET", key)
}

func (c *cluster) expectContents(want map[string]string) {
	c.Helper()
	for key, got := range c.contents() {
		if got != want[key] {
			c.Errorf("%q = %.300q, want %.300q", key, got, want[key])
		}
	}
}

func TestRandomChangesAreUndoneAndRedone(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := newCluster(t, server.LocalConfig{Nodes: 1 + 2*int(seed%2), Groups: 1 + int(seed%3)})
			random := rand.New(rand.NewPCG(seed, 0))
			for round := range 2 {
				c.writeRandomly(random, 200)
				before := c.contents()
				past := c.save()
				if round == 1 {
					c.do("FLUSHALL")
				}
				c.writeRandomly(random, 100)
				after := c.contents()
				present := c.save()
				c.undo(everything, past)
				c.expectContents(before)
				c.undo(everything, present)
				c.expectContents(after)
			}
		})
	}
}
