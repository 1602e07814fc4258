package resp

import (
	"slices"
	"testing"
)

func TestObjectFreqCountsEachUse(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("MSET k 1 unused 1", "+OK")
	c.want("OBJECT FREQ missing", "nil")
	c.wantPrefix("OBJECT FREQ k", "-ERR An LFU maxmemory policy is not selected")
	c.want("CONFIG SET maxmemory-policy allkeys-lfu", "+OK")
	for _, lines := range [][]string{
		{"GET k"}, {"INCR k"}, {"MGET other k"}, {"MULTI", "INCR k", "EXEC"}, {"EVAL redis.call('incr',KEYS[1]) 1 k"},
		{"TYPE k", "TTL k", "EXISTS k", "MEMORY USAGE k", "OBJECT FREQ k", "SELECT 1", "HSET k f v", "HGET k f", "SELECT 0"},
	} {
		c.send(slices.Repeat(lines, 100)...)
		c.readReplies(100 * len(lines))
	}
	c.want("OBJECT FREQ k", ":500")
	c.want("OBJECT FREQ unused", ":0")
	c.want("SELECT 1", "+OK")
	c.want("OBJECT FREQ k", ":200")
	if got := c.transaction("OBJECT FREQ k"); got != "[:200]" {
		t.Errorf("in a transaction: got %s, want [:200]", got)
	}
}
