package redis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// A real Redis is the oracle for random programs. Replicas copy what one node has computed, so digests cannot see a wrong result.
// These tests can. A program that fails is shrunk, and printed with its seed.

// redisNodes is the size of the cluster. Each node has one connection, and the last one speaks RESP3.
const redisNodes = 3

// TestRedisRandomReplies compares every reply, and the data in the end.
func TestRedisRandomReplies(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	besideRedis(t, 1, false)
}

// TestRedisRandomEvents also compares the keyspace events of each key.
func TestRedisRandomEvents(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	besideRedis(t, 1001, true)
}

// redisCheck runs a program on empty servers, and returns the first difference.
type redisCheck func(*testing.T, []redisconn.Step) error

func besideRedis(t *testing.T, firstSeed uint64, events bool) {
	if suite.Race && *suite.SeedFlag == 0 {
		t.Skip("under the race detector, large commands can exceed their time limit")
	}
	for _, groups := range []int{1, 4} {
		t.Run(fmt.Sprint("groups ", groups), func(t *testing.T) {
			t.Parallel()
			p := startRedisPair(t, groups)
			check := redisCheck(p.checkReplies)
			if events {
				check = listenToPair(t, p).check
			}
			eachProgramSeed(t, firstSeed+100*uint64(groups), 2, func(seed uint64) {
				check.program(t, seed, randomRedisProgram(t, seed, events))
			})
		})
	}
}

// eachProgramSeed calls run with the usual number of seeds from first on, or with those that the flags ask for.
func eachProgramSeed(t *testing.T, first uint64, usual int, run func(seed uint64)) {
	count := suite.OrLong(usual, 10*usual)
	end := time.Now()
	switch {
	case *suite.SeedFlag != 0:
		first = *suite.SeedFlag
		count = 1
	case *suite.SoakFlag != 0:
		first = 1 + rand.Uint64N(1<<40)
		count = 1
		end = end.Add(*suite.SoakFlag)
	}
	done := 0
	for ; done < count || time.Now().Before(end); done++ {
		run(first + uint64(done))
	}
	t.Logf("%d programs from seed %d ran as in Redis", done, first)
}

// program checks the program of a seed, and shrinks it if it fails.
func (check redisCheck) program(t *testing.T, seed uint64, steps []redisconn.Step) {
	err := check(t, steps)
	if err == nil {
		return
	}
	t.Errorf("-seed %d: %v", seed, err)
	end := time.Now().Add(30 * time.Second)
	fails := func(shorter []redisconn.Step) bool {
		if time.Now().After(end) {
			return false
		}
		found := check(t, shorter)
		if found != nil {
			steps, err = shorter, found
		}
		return found != nil
	}
	shrinkList(steps, fails)
	for i := range steps {
		shrinkList(steps[i].Commands, func(commands [][]string) bool {
			shorter := slices.Clone(steps)
			shorter[i].Commands = commands
			return fails(shorter)
		})
	}
	shrinkList(steps, fails)
	var text strings.Builder
	for _, s := range steps {
		fmt.Fprintln(&text, s)
	}
	t.Fatalf("the shortest program found:\n%sits difference: %v", &text, err)
}

// shrinkList removes ever smaller parts of a list, as long as the rest fails.
func shrinkList[T any](list []T, fails func([]T) bool) {
	for size := len(list) / 2; size > 0; size /= 2 {
		for end := len(list); end > 0; end -= size {
			if rest := slices.Concat(list[:max(0, end-size)], list[end:]); len(rest) > 0 && fails(rest) {
				list = rest
			}
		}
	}
}

// redisPair has the same connections to Ringraft and to Redis.
type redisPair struct{ ours, theirs [redisNodes]*redisconn.Conn }

func startRedisPair(t *testing.T, groups int, flags ...string) *redisPair {
	p, redis := &redisPair{}, startRedisServer(t).Socket.RemoteAddr().String()
	c := livecluster.Start(t, redisNodes, append(flags, "--groups", strconv.Itoa(groups))...)
	c.WaitCaughtUp()
	for i, node := range c.Nodes {
		awaitMasterRole(t, node.RESP)
		p.ours[i], p.theirs[i] = redisconn.Dial(t, node.RESP), redisconn.Dial(t, redis)
	}
	p.ours[redisNodes-1].Must(t, "HELLO", "3")
	p.theirs[redisNodes-1].Must(t, "HELLO", "3")
	p.must(t, redisconn.CommandStep(0, "FUNCTION", "LOAD", redisconn.LuaLibrary))
	return p
}

// awaitMasterRole waits until a new node reaches the leader. Before that, HELLO calls it a replica, and it later disconnects that client.
func awaitMasterRole(t *testing.T, address string) {
	suite.Eventually(t, "the node is a master", func() error {
		conn := redisconn.Dial(t, address)
		defer conn.Socket.Close()
		role, err := conn.Do("ROLE")
		if err == nil && !strings.Contains(role, "master") {
			err = fmt.Errorf("its role is %q", role)
		}
		return err
	})
}

// run sends steps to both. It returns the last reply of each step, or the first difference.
func (p *redisPair) run(t *testing.T, steps ...redisconn.Step) (replies []redis.Reply, err error) {
	for len(steps) > 0 {
		node, n := steps[0].Node, 1
		for n < len(steps) && steps[n-1].Pipelined && steps[n].Node == node {
			n++
		}
		want, err := p.theirs[node].Exchange(steps[:n])
		if err != nil {
			t.Fatalf("Redis: %v", err)
		}
		got, err := p.ours[node].Exchange(steps[:n])
		if err != nil {
			t.Fatalf("Ringraft: %v", err)
		}
		for i, r := range want {
			if err := redisconn.CompareReplies(got[i], r); err != nil {
				return nil, fmt.Errorf("%v: %w", steps[i], err)
			}
			replies = append(replies, r.Items[len(r.Items)-1])
		}
		steps = steps[n:]
	}
	return replies, nil
}

func (p *redisPair) must(t *testing.T, steps ...redisconn.Step) {
	t.Helper()
	if _, err := p.run(t, steps...); err != nil {
		t.Fatal(err)
	}
}

func (p *redisPair) clear(t *testing.T) {
	for node := range redisNodes {
		p.must(t, redisconn.CommandStep(node, "UNWATCH"))
	}
	p.must(t, redisconn.CommandStep(0, "FLUSHALL"))
}

func (p *redisPair) checkReplies(t *testing.T, steps []redisconn.Step) error {
	p.clear(t)
	return p.compare(t, steps)
}

func (p *redisPair) compare(t *testing.T, steps []redisconn.Step) error {
	if _, err := p.run(t, steps...); err != nil {
		return err
	}
	for node := range redisNodes {
		if err := p.compareData(t, node); err != nil {
			return fmt.Errorf("the final data: %w", err)
		}
	}
	return nil
}

// redisDumps are the commands that read all of a key, by its type. The key is inserted as their first argument.
var redisDumps = map[string][]string{
	"string": {"TTL", "GET"},
	"hash":   {"TTL", "HLEN", "HGETALL"},
	"list":   {"TTL", "LLEN", "LRANGE 0 -1"},
	"set":    {"TTL", "SCARD", "SMEMBERS"},
	"zset":   {"TTL", "ZCARD", "ZRANGE 0 -1 WITHSCORES"},
	"stream": {"TTL", "XLEN", "XRANGE - +", "XPENDING g1 - + 100000", "XPENDING g2 - + 100000"},
}

func (p *redisPair) compareData(t *testing.T, node int) error {
	listed, err := p.run(t, redisconn.CommandStep(node, "KEYS", "*"))
	if err != nil {
		return err
	}
	var asks, reads []redisconn.Step
	keys := listed[0].Items
	for _, key := range keys {
		asks = append(asks, redisconn.CommandStep(node, "TYPE", key.Content()))
	}
	types, err := p.run(t, asks...)
	if err != nil {
		return err
	}
	for i, key := range keys {
		for _, dump := range redisDumps[strings.Trim(types[i].Text, "+\r\n")] {
			reads = append(reads, redisconn.CommandStep(node, slices.Insert(strings.Fields(dump), 1, key.Content())...))
		}
	}
	_, err = p.run(t, reads...)
	return err
}
