package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// smallCache returns a client of a node whose groups have 1 MiB each.
func smallCache(t *testing.T, policy string) *testClient {
	node := newTestNode(t)
	c := connect(t, node)
	c.want("CONFIG SET maxmemory-policy "+policy, "+OK")
	changeAndWait(t, node, clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"})
	return c
}

// flood repeats commands, which are separated by semicolons. Each # stands for a new key of 4 kB with the tag {a}.
func (c *testClient) flood(t *testing.T, times int, commands string) {
	t.Helper()
	for i := range times {
		key := fmt.Sprintf("{a}%04000d", i)
		for line := range strings.SplitSeq(commands, "; ") {
			reply := c.do(strings.ReplaceAll(line, "#", key))
			if strings.Contains(reply, "OOM") || strings.Contains(reply, "ERR") {
				t.Fatalf("%s, round %d: %s", commands, i, reply)
			}
		}
	}
}

// TestACounterIsNoLock, so counters leave the share of locks free.
func TestACounterIsNoLock(t *testing.T) {
	t.Parallel()
	c := smallCache(t, "volatile-allstrings-lru")
	const everyGroup = "MSET a 1 b 1 c 1 d 1"
	for _, commands := range []string{
		"MULTI; INCR #; EXPIRE # 600; EXEC",
		"MULTI; INCRBYFLOAT # 0.5; EXPIRE # 600; EXEC",
		"MULTI; BITFIELD # INCRBY u8 0 1; EXPIRE # 600; EXEC",
		"MULTI; SETBIT # 7 1; EXPIRE # 600; EXEC",
		"MULTI; APPEND # x; EXPIRE # 600; EXEC",
		"MULTI; PFADD # x; EXPIRE # 600; EXEC",
		"MULTI; SET # 0 NX EX 600; INCR #; EXEC",
		"MULTI; SETNX # 0; INCR #; EXPIRE # 600; EXEC",
		"SET # 0 NX EX 600; INCR #; EXPIRE # 600",
		"SET # 0 NX EX 600; MULTI; DECR #; EXEC",
		"SET # 0 NX EX 600; MULTI; " + everyGroup + "; INCR #; EXEC",
		"EVAL redis.call('get',KEYS[1])redis.call('incr',KEYS[1])redis.call('expire',KEYS[1],600) 1 #",
	} {
		c.flood(t, 70, commands)
		lock := "{a}" + strings.Repeat("k", 4090) // a full share would leave it unprotected
		c.want("SET "+lock+" token NX EX 600", "+OK")
		c.flood(t, 6, "SET #value "+strings.Repeat("x", 200_000)+" NX EX 600")
		c.want("EXISTS "+lock, ":1")
		c.want("FLUSHALL", "+OK")
	}
}

func TestAllKeysPoliciesRefuseNoWriteAndKeepLocks(t *testing.T) {
	t.Parallel()
	for name, commands := range map[string]string{
		"SET NX":        "SET # 1 NX EX 600",
		"SETNX":         "SETNX # 1; EXPIRE # 600",
		"over groups":   "MULTI; MSET a 1 b 1 c 1 d 1; SET # 1 NX EX 600; EXEC",
		"script":        "EVAL redis.call('get',KEYS[1])redis.call('setex',KEYS[1],600,1) 1 #",
		"sequence":      "MULTI; INCR #; RPUSH {a}list 1; EXEC",
		"former hashes": "HSET # f v; SET # v KEEPTTL",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := smallCache(t, "allkeys-lru")
			c.want("SET {a}before token NX EX 600", "+OK")
			c.flood(t, 270, commands)
			c.want("SET {a}after token NX EX 60", "+OK")
			c.flood(t, 30, "SET #value "+strings.Repeat("x", 50_000)+" NX")
			c.want("HSET {a}large field "+strings.Repeat("x", 600_000), ":1")
			c.want("EXISTS {a}before {a}after", ":2")
		})
	}
}

func TestCachedValuesDoNotPushOutState(t *testing.T) {
	t.Parallel()
	c := smallCache(t, "volatile-allstrings-lru")
	c.flood(t, 1, "SET {a}permits 5; INCR {a}orders; SETBIT {a}filter 4000000 1")
	c.flood(t, 60, "SET # "+strings.Repeat("x", 50_000)+" EX 600")
	c.want("EXISTS {a}permits {a}orders {a}filter", ":3")
}
