package resp

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestMemoryUsageCountsElements(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	for _, add := range []string{"RPUSH k %d", "SADD k %d", "HSET k %d ", "ZADD k 1 %d", "XADD k * f%d "} {
		c.do("DEL k")
		for i := range 20 {
			c.do(fmt.Sprintf(add, i) + strings.Repeat("x", 5000))
		}
		if got, _ := strconv.Atoi(c.do("MEMORY USAGE k SAMPLES 0")[1:]); got < 100_000 || got > 700_000 {
			t.Errorf("%s: %d bytes for 100,000 bytes of elements", add, got)
		}
	}
	c.want("MEMORY USAGE k SAMPLES -1", "-ERR syntax error")
	c.wantPrefix("MEMORY USAGE k SAMPLES all", "-ERR value is not an integer")
}

// TestRoughTrimmingEndsBlocksAtTheirSize has the lengths that Redis 7.2 reaches.
func TestRoughTrimmingEndsBlocksAtTheirSize(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	const longest = `local most = 0
		redis.call("del", "s")
		for i = 1, 120 do
			redis.call("xadd", "s", "maxlen", "~", 5, i, "f", string.rep("x", ARGV[1]))
			most = math.max(most, redis.call("xlen", "s"))
		end
		return most`
	for size, want := range map[string]string{"1": ":104", "25": ":104", "100": ":40", "500": ":11", "1000": ":8", "3000": ":5", "100000": ":5"} {
		c.wantEval(want, longest, "0", size)
	}
}
