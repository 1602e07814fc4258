package undo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/server"
)

// TestWhatFittedBeforeAFlushFitsAgain fills each group to its last bytes. The undo may neither be refused nor evict.
func TestWhatFittedBeforeAFlushFitsAgain(t *testing.T) {
	for _, policy := range []string{"noeviction", "allkeys-lru", "volatile-allstrings-lru"} {
		for _, groups := range []int{1, 2} {
			t.Run(fmt.Sprint(policy, " in ", groups), func(t *testing.T) {
				c := newCluster(t, server.LocalConfig{Groups: groups})
				c.configure("max-bytes", "1MiB")
				c.configure("maxmemory-policy", policy)
				c.awaitSettings()
				for _, size := range []int{20_000, 1000, 10} {
					for i := range 130 {
						_, _ = c.redis.Do("SET", fmt.Sprint(size, "/", i), strings.Repeat("x", size)) // a full group may refuse
						_, _ = c.redis.Do("RPUSH", fmt.Sprint("queue:", i%8), strings.Repeat("x", size/100))
					}
				}
				keys, past := c.do("DBSIZE"), c.save()
				c.do("FLUSHALL")
				if got := c.undo(everything, past); fmt.Sprint(got.Restored) != keys || c.do("DBSIZE") != keys {
					t.Errorf("got %+v and %s keys, want %s", got, c.do("DBSIZE"), keys)
				}
			})
		}
	}
}
