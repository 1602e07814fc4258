package redis

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
)

// TestSimARuleTurnsRedeliveryOff for its own keys, on each way that a pop can take. The node dies right after its replies.
func TestSimARuleTurnsRedeliveryOff(t *testing.T) {
	ways := map[string]struct{ push, pop string }{
		"direct":        {"RPUSH K x", "LPOP K"},
		"executor":      {"RPUSH K x", "LPOP K 5000"},
		"blocking":      {"ZADD K 1 x", "BZPOPMIN K 0"},
		"among-others":  {"RPUSH K x", "BLPOP codes:empty jobs:empty K 0"},
		"with-the-push": {"RPUSH K x", "BRPOP K 0"},
	}
	returned := map[string]string{"codes:": ":0", "codes:retried:": ":1", "jobs:": ":1"}
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "codes:", NoRedelivery: true}}, op.Local)
		c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "codes:retried:", Redelivery: true}}, op.Local)
		c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "jobs:", Redelivery: true}}, op.Local)
		dying := c.ServeRedis("n1")
		surviving := c.ServeRedis("n2")
		start := func(front chan<- net.Conn, command, key string) *redisconn.Conn {
			near, far := net.Pipe()
			t.Cleanup(func() { near.Close() })
			front <- far
			conn := &redisconn.Conn{Socket: near, In: bufio.NewReader(near)}
			if err := conn.Send(strings.Fields(strings.Replace(command, "K", key, 1))...); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Millisecond)
			return conn
		}
		expect := func(conn *redisconn.Conn, key, want string) {
			got, err := conn.Read()
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %q, %v, want %q", key, got, err, want)
			}
		}
		for prefix := range returned {
			for name, way := range ways {
				key := prefix + name
				var popper *redisconn.Conn
				if name == "with-the-push" {
					popper = start(dying.Conns, way.pop, key)
				}
				expect(start(dying.Conns, way.push, key), key, ":1")
				if popper == nil {
					popper = start(dying.Conns, way.pop, key)
				}
				expect(popper, key, "\nx\r")
			}
		}
		c.Halt("n1")
		time.Sleep(15 * time.Second)
		for prefix, want := range returned {
			for name := range ways {
				expect(start(surviving.Conns, "EXISTS K", prefix+name), prefix+name, want)
			}
		}
	})
}
