package resp

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// TestAbsoluteDeadlinesStayExact although the clock moves between each command and its commit.
func TestAbsoluteDeadlinesStayExact(t *testing.T) {
	t.Parallel()
	const at = "4000000000000"
	node := newTestNode(t)
	c := connect(t, node)
	node.setHold(func(op.Request) bool {
		node.Advance(7 * time.Millisecond)
		return false
	})
	for _, program := range []string{
		"SET k 1 PXAT @", "SET k 1 EXAT 4000000000 GET", "SET k 1 NX PXAT @", "MSETEX 1 k 1 PXAT @", "SET k 1; GETEX k PXAT @",
		"SET k 1; PEXPIREAT k @", "SADD k 1; PEXPIREAT k @ NX; SADD k 2", "SET k 1 PXAT @; INCR k; APPEND k 0; SET k 2 KEEPTTL",
		"SET from 1 PXAT @; RENAME from k", "RPUSH from 1; PEXPIREAT from @; COPY from k",
	} {
		commands := strings.Split(strings.ReplaceAll(program, "@", at), "; ")
		for _, form := range [][]string{commands, slices.Concat([]string{"MULTI"}, commands, []string{"PERSIST none", "EXEC"})} {
			c.do("DEL k from")
			for _, command := range form {
				c.do(command)
			}
			if got := c.do("PEXPIRETIME k"); got != ":"+at {
				t.Errorf("%q: the deadline is %s", form, got)
			}
		}
		c.want("PEXPIREAT k "+at+" GT", ":0")
		c.wantEval(":"+at, `redis.call("restore", "copy", ARGV[1], redis.call("dump", "k"), "absttl", "replace") return redis.call("pexpiretime", "k")`, "0", at)
		c.want("PEXPIRETIME copy", ":"+at)
	}
}

// TestHashKeepsItsOwnDeadline has the replies of Redis 8.8. With keyspace events, the executor runs the writes instead of the replicas.
func TestHashKeepsItsOwnDeadline(t *testing.T) {
	t.Parallel()
	for _, events := range []bool{false, true} {
		node := newTestNode(t)
		c := connect(t, node)
		if events {
			c.want("CONFIG SET notify-keyspace-events KA", "+OK")
		}
		for program, want := range map[string]string{
			"TTL h": ":-1", "PERSIST h": ":0", "EXPIRE h 100 XX": ":0", "EXPIRE h 100 NX": ":1", "SET h v KEEPTTL; TTL h": ":-1",
			"SET h v EXAT 4000000000; EXPIRETIME h":                                                         ":4000000000",
			"HSET h b 1; TTL h":                                                                             ":-1",
			"EXPIREAT h 4000000000; HSET h b 1; EXPIRETIME h":                                               ":4000000000",
			"EXPIREAT h 5000000000; EXPIRETIME h":                                                           ":5000000000",
			"EXPIREAT h 5000000000; RENAME h g; HSET g b 1; EXPIRETIME g":                                   ":5000000000",
			"EXPIREAT h 3000000000; HEXPIREAT h 3000000000 FIELDS 1 a; HPERSIST h FIELDS 1 a; EXPIRETIME h": ":3000000000",
			"HPEXPIREAT h 4000000000001 FIELDS 1 a; HEXPIRETIME h FIELDS 1 a":                               "[:4000000001]",
			"HEXPIRE h 100 FIELDS 1 a; EXPIRE h 90000; later; EXISTS h":                                     ":0",
			"HEXPIRE h 100 FIELDS 1 a; EXPIRE h 90000; PERSIST h; later; EXISTS h":                          ":0",
			"EXPIRE h 100; later; EXISTS h":                                                                 ":0",
			"EXPIRE h 100; PERSIST h; later; EXISTS h":                                                      ":1",
		} {
			var got string
			for command := range strings.SplitSeq("DEL h; HSET h a 1; HEXPIREAT h 4000000000 FIELDS 1 a; "+program, "; ") {
				if command == "later" {
					node.Advance(101 * time.Second)
					continue
				}
				got = c.do(command)
			}
			if got != want {
				t.Errorf("%s, with events %v: %s, want %s", program, events, got, want)
			}
		}
	}
}
