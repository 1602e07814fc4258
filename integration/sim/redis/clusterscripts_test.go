package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/internal/op"
)

// evalArguments runs the command that follows its keys.
const evalArguments = "EVAL return(redis.pcall(unpack(ARGV))) "

func TestSimAReplicaRunsAScriptUntilItWrites(t *testing.T) {
	onClusterPorts(t, 3, 1, withRange(op.RedisHash, 2), func(t *testing.T, c *portCluster) {
		master := c.Leader(1)
		replica := c.followerOf(1)
		moved := movedTo("a", master)
		c.want(master, `FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function(_, args) return redis.pcall(unpack(args)) end)"`, "$1")
		for i, script := range []string{evalArguments, "FCALL f "} {
			value := fmt.Sprint(i)
			c.want(master, "SET a "+value, "+OK")
			c.want(replica, script+"0 READONLY", "+OK")
			c.want(replica, script+"1 a GET a", moved)
			c.want(replica, "READONLY ; "+script+"1 a GET a", "+OK", redisconn.Bulk(value))
			c.want(replica, script+"1 a INCR a ; "+script+"1 a SPUBLISH a m ; "+script+"1 a GET a", moved, moved, redisconn.Bulk(value))
			c.want(replica, "MULTI ; "+script+"1 a INCR a ; EXEC", "+OK", moved, "-EXECABORT")
			c.want(replica, script+"0 FLUSHALL ; READWRITE", "-READONLY", "+OK")
			c.want(master, "GET a", redisconn.Bulk(value))
		}
		c.want(replica, "MULTI ; FLUSHALL ; EXEC", "+OK", "+QUEUED", "-EXECABORT")
		c.want(master, "MULTI ; FLUSHALL ; SET a new", "+OK", "+QUEUED", "+QUEUED")
		next := c.moveLeader(1)
		c.want(master, "EXEC", "-EXECABORT Transaction discarded because of: READONLY")
		c.want(next, "GET a", redisconn.Bulk("1"))
	})
}

func TestSimAScriptListsAndFlushesOnlyItsMastersKeys(t *testing.T) {
	onClusterPorts(t, 6, 2, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		master := c.Leader(1)
		own := c.keyIn(1)
		foreign := c.keyIn(2)
		script := fmt.Sprintf(`EVAL "#!lua\nredis.call('mset', '%s', 1, '%s', 2) return redis.call(unpack(ARGV))" 0 `, own, foreign)
		onlyOwn := "*1\r\n" + redisconn.Bulk(own)
		for _, step := range [][2]string{
			{"DBSIZE", ":1\r\n"}, {"KEYS *", onlyOwn}, {"SCAN 0 COUNT 10000", onlyOwn}, {"RANDOMKEY", redisconn.Bulk(own)}, {"FLUSHALL", "+OK\r\n"},
		} {
			if got := c.want(master, script+step[0])[0].Raw(); !strings.HasSuffix(got, step[1]) {
				t.Errorf("%s: got %q, want %q", step[0], got, step[1])
			}
			c.want(c.Leader(2), "GETDEL "+foreign, redisconn.Bulk("2"))
		}
		c.want(master, "DBSIZE", ":0")

		selectOther := evalArguments + "1 " + foreign + " SELECT 1"
		for node := range c.Nodes { // those without a replica let the leader run it
			c.want(node, "CLIENT SETINFO LIB-NAME jedis ; "+selectOther, "+OK", "-ERR SELECT is not allowed")
			if got := c.exchange(c.fronts.dial(node), selectOther)[0].Text; got != "+OK\r\n" {
				t.Errorf("the plain port of %s answers %q, want OK", node, got)
			}
		}
	})
}
