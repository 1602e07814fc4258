package redis

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/short"
)

// In these tests, one key expires in each millisecond, so no commit at the present time can succeed.

// keepWriting writes other keys of all groups until stop is called. So each commit has to wait for another one.
func (c *roundsCluster) keepWriting() (stop func()) {
	done := make(chan struct{})
	var writers sync.WaitGroup
	for _, write := range c.each("SET {%s}other 1") {
		client := c.connect("n1")
		client.run(write)
		writers.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
					client.wantWithin(4, "OK", write)
				}
			}
		})
	}
	return func() {
		close(done)
		writers.Wait()
	}
}

// wantAlive runs a script that counts the keys that have not expired. It must commit while most of them are left.
func (c roundsClient) wantAlive(keys int, expression string) (count string) {
	c.t.Helper()
	count = c.run(redisload.OverKeys(keys, expression))
	if n, _ := strconv.Atoi(count); n < keys/2 || n >= keys {
		c.t.Errorf("%s: got %.200q of %d keys", expression, count, keys)
	}
	return count
}

func TestSimScriptsCommitWhileTheirKeysExpire(t *testing.T) {
	t.Parallel()
	const keys = 1000
	for _, groups := range []int{1, 3} {
		inRoundsCluster(t, groups, func(t *testing.T, c *roundsCluster) {
			for _, node := range []string{"n1", "n2"} {
				client := c.connect(node)
				client.want("OK", "READMODE linearizable") // reads need a commit, too
				for _, tc := range []struct {
					fill, change string
					prolongs     bool
				}{
					{redisload.FillStrings, "redis.call('exists', k)", false},
					{redisload.FillStrings, "redis.call('del', k)", false},
					{redisload.FillStrings, "redis.call('expire', k, 100)", true},
					{redisload.FillStrings, "redis.call('set', k, 2, 'xx', 'keepttl') and 1 or 0", false},
					{redisload.FillSets, "redis.call('persist', k) == 1 and redis.call('sadd', k, 2) or 0", true},
					{redisload.FillFields, "math.max(redis.call('hpersist', k, 'fields', 1, 'f')[1], 0)", true},
				} {
					stop := c.keepWriting()
					client.want(fmt.Sprint(keys), redisload.OverKeys(keys, tc.fill))
					left := client.wantAlive(keys, tc.change)
					stop()
					if !tc.prolongs {
						left = "0"
					}
					time.Sleep(keys * time.Millisecond)
					client.want(left, redisload.OverKeys(keys, "redis.call('del', k)"))
				}
			}
			c.CheckDigests()
		})
	}
}

func TestSimAStagedCommitSucceedsWhileItsKeysExpire(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, groups := range []int{1, 2} {
		inRoundsCluster(t, groups, func(t *testing.T, c *roundsCluster) {
			keys := 11_000 * groups
			client := c.connect("n2")
			client.want(fmt.Sprint(keys), redisload.OverKeys(keys, redisload.FillStrings))
			left := client.wantAlive(keys, "redis.call('persist', k)")
			client.want(left, redisload.OverKeys(keys, "redis.call('exists', k)"))
		})
	}
}

// TestSimWatchNoticesExpiryUpToTheCommit: EXEC runs if and only if the watched key is still there when its commands do.
func TestSimWatchNoticesExpiryUpToTheCommit(t *testing.T) {
	t.Parallel()
	const keys = 600
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		client := c.connect("n2")
		replies := map[string]int{}
		for life := 60; life < 300; life += 20 {
			client.run(redisload.OverKeys(keys, redisload.FillStrings))
			client.want("OK", fmt.Sprint("SET watched 1 PX ", life), "WATCH watched")
			replies[client.run(inMulti("EXISTS watched", redisload.OverKeys(keys, "0 * redis.call('del', k)"))...)]++
		}
		if len(replies) != 2 || replies["nil"] == 0 || replies["1 0"] == 0 {
			t.Errorf("got %v, want aborts for short lives, and the key for long ones", replies)
		}
	})
}
