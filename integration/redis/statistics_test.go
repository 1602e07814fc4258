package redis

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// awaitInfo waits until the number behind a pattern in INFO lies between two bounds.
func awaitInfo(t *testing.T, servers []*redisconn.Conn, pattern string, least, most int) {
	t.Helper()
	for i, c := range servers {
		suite.Eventually(t, fmt.Sprintf("%s is %d to %d at server %d", pattern, least, most, i), func() error {
			info := c.Must(t, "INFO", "stats", "keyspace")
			found := regexp.MustCompile(pattern + `(\d+)`).FindStringSubmatch(info)
			if found == nil {
				return fmt.Errorf("got %s", info)
			}
			if n, _ := strconv.Atoi(found[1]); n < least || n > most {
				return fmt.Errorf("got %d", n)
			}
			return nil
		})
	}
}

// overfill writes 12 MB into an empty database, and returns how many of its keys were evicted.
func overfill(t *testing.T, c *redisconn.Conn) int {
	const keys = 120
	for i := range keys {
		c.Must(t, "SET", fmt.Sprint("page", i), strings.Repeat("x", 100_000))
	}
	left, err := strconv.Atoi(strings.Trim(c.Must(t, "DBSIZE"), ":\r\n"))
	if err != nil || left == keys {
		t.Fatalf("%d keys are left: %v", left, err)
	}
	return keys - left
}

func checkAverageTTL(t *testing.T, servers []*redisconn.Conn) {
	const day = 86_400_000
	c := servers[0]
	for i := range 10 {
		c.Must(t, "SET", fmt.Sprint("flushed", i), "v", "PX", strconv.Itoa(9*day))
	}
	c.Must(t, "FLUSHALL")
	for i := range 10 {
		c.Must(t, "SET", fmt.Sprint("page", i), "v", "PX", strconv.Itoa(day))
		c.Must(t, "SET", fmt.Sprint("lasting", i), "v")
	}
	awaitInfo(t, servers, "db0:keys=20,expires=10,avg_ttl=", day-day/100, day+1000)
	c.Must(t, "FLUSHALL")
}

func checkRemovals(t *testing.T, servers []*redisconn.Conn) {
	c := servers[0]
	for i := range 10 {
		add := []string{"SADD", fmt.Sprint("tag", i)}
		for member := range 3000 {
			add = append(add, strconv.Itoa(member))
		}
		c.Must(t, add...)
		c.Must(t, "PEXPIRE", add[1], "100")
	}
	awaitInfo(t, servers, "expired_keys:", 10, 10)
	evicted := overfill(t, c)
	awaitInfo(t, servers, "evicted_keys:", evicted, evicted)
	awaitInfo(t, servers, "expired_keys:", 10, 10)
	c.Must(t, "FLUSHALL")
	c.Must(t, "CONFIG", "RESETSTAT")
	c.Must(t, "SET", "brief", "v", "PX", "1")
	awaitInfo(t, servers[:1], "expired_keys:", 1, 1)
	awaitInfo(t, servers[:1], "evicted_keys:", 0, 0)
	awaitInfo(t, servers[1:], "expired_keys:", 11, 11)
}

func TestCacheStatisticsAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, flags ...string) (nodes []*redisconn.Conn) {
		for _, n := range livecluster.Start(t, 3, flags...).Nodes {
			nodes = append(nodes, redisconn.Dial(t, n.RESP))
		}
		return nodes
	}
	t.Run("Redis", func(t *testing.T) {
		servers := []*redisconn.Conn{startRedisServer(t)}
		servers[0].Must(t, "CONFIG", "SET", "maxmemory", "8mb", "maxmemory-policy", "allkeys-lru")
		checkAverageTTL(t, servers)
		checkRemovals(t, servers)
	})
	t.Run("leaders and followers of four groups", func(t *testing.T) {
		nodes := start(t, "--groups", "4")
		nodes[0].Must(t, "CONFIG", "SET", "max-bytes", "2MiB")
		nodes[0].Must(t, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
		checkAverageTTL(t, nodes)
		checkRemovals(t, nodes)
	})
	t.Run("nodes without a replica", func(t *testing.T) {
		checkAverageTTL(t, start(t, "--groups", "2", "--replicas", "1"))
	})
}
