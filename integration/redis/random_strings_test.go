package redis

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
)

// TestRedisRandomLargeStrings has strings of up to about 40 KB, of which transactions log only parts. With one group, it compares events.
func TestRedisRandomLargeStrings(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, groups := range []int{1, 4} {
		t.Run(fmt.Sprint("groups ", groups), func(t *testing.T) {
			t.Parallel()
			p, events := startRedisPair(t, groups), groups == 1
			check := redisCheck(p.checkReplies)
			if events {
				check = listenToPair(t, p).check
			}
			eachProgramSeed(t, 3001+100*uint64(groups), 1, func(seed uint64) {
				check.program(t, seed, stringDice{rand.New(rand.NewPCG(seed, 0)), events}.program())
			})
		})
	}
}

// stringDice draws commands on a few large strings.
type stringDice struct {
	*rand.Rand
	events bool
}

func (d stringDice) oneOf(words ...string) string { return words[d.IntN(len(words))] }

func (d stringDice) program() (steps []redisconn.Step) {
	node := 0
	for range 150 {
		if d.IntN(4) == 0 {
			node = d.IntN(redisNodes)
		}
		s := redisconn.Step{Node: node, Form: d.oneOf(redisconn.SentAlone, redisconn.SentInMulti, redisconn.SentByPcall), Pipelined: true}
		for len(s.Commands) == 0 || s.Form != redisconn.SentAlone && d.IntN(6) > 0 {
			s.Commands = append(s.Commands, d.command())
		}
		steps = append(steps, s)
	}
	return steps
}

func (d stringDice) command() []string {
	patterns := []string{
		"SETRANGE key byte text", "SETRANGE key byte text", "APPEND key text", "GETRANGE key byte byte", "GETRANGE key -700 -3", "GETBIT key bit",
		"STRLEN key", "BITFIELD_RO key GET type bit GET type bit", "BITCOUNT key byte byte", "BITCOUNT key bit bit BIT", "BITPOS key flag byte",
		"BITPOS key flag bit bit BIT", "EXPIRE key ttl", "EXPIRE key ttl NX", "PERSIST key", "TTL key",
		d.oneOf("GET key", "GETEX key EX ttl", "SET key text", "SET key text KEEPTTL", "INCR key", "PFADD sketch text bit"),
		d.oneOf("DEL key", "COPY key key REPLACE", "RENAME key key", "BITOP OR key key key", "LPUSH key x", "DEL key"),
	}
	if !d.events { // see leftOut
		patterns = append(patterns, "SETBIT key bit flag", "SETBIT key bit flag", "BITFIELD key SET type bit number GET type bit",
			"BITFIELD key OVERFLOW overflow INCRBY type bit number INCRBY type bit number")
	}
	words := strings.Fields(d.oneOf(patterns...))
	for i, word := range words {
		words[i] = d.argument(word)
	}
	return words
}

func (d stringDice) argument(word string) string {
	at := max(0, 512*d.IntN(1+d.IntN(64))+d.IntN(9)-4) // near the borders of the executor's chunks
	switch word {
	case "key":
		return d.oneOf("a", "a", "b", "c")
	case "byte":
		return strconv.Itoa(at)
	case "bit":
		return strconv.Itoa(8*at + d.IntN(8))
	case "text":
		return strings.Repeat(d.oneOf("\x00", "\xff", "xy"), 1+d.IntN(1<<d.IntN(13)))
	case "flag":
		return d.oneOf("0", "1")
	case "type":
		return d.oneOf("u1", "i5", "u8", "u31", "i63")
	case "number":
		return strconv.Itoa(d.IntN(600) - 100)
	case "overflow":
		return d.oneOf("WRAP", "SAT", "FAIL")
	case "ttl":
		return strconv.Itoa(redisconn.TTLUnit * (1 + d.IntN(9)))
	}
	return word
}
