package process

// These features are ways to read. Like the small ones, they run on processes only in TestEverythingAtOnce.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// counted is a check that reports how often something happened. It must have happened.
func counted(c *livecluster.Cluster, n *atomic.Int64, what string) func() {
	return func() {
		c.T.Logf("%d %s", n.Load(), what)
		if n.Load() == 0 {
			c.T.Error("that proves little")
		}
	}
}

// hotKey is pinned and unpinned by the operator. So its reads are sometimes spread over all nodes.
const hotKey = "hot"

// hotReads reads a key that counts up. No read may be older than an acknowledged write.
func hotReads(c *livecluster.Cluster) feature {
	var acknowledged, reads atomic.Int64
	count := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		if sum, err := cl.Add(ctx, hotKey, 1); !workload.Failed(c.T, err) {
			acknowledged.Store(sum)
		}
	}
	read := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		least := acknowledged.Load()
		v, err := cl.Get(ctx, hotKey)
		if !errors.Is(err, client.ErrNotFound) && workload.Failed(c.T, err) {
			return
		}
		if n, _ := strconv.ParseInt(string(v.Bytes), 10, 64); n < least {
			c.T.Errorf("the hot key is %d after %d was acknowledged", n, least)
		}
		reads.Add(1)
	}
	return feature{activities: []activity{{1, count}, {2, read}}, check: counted(c, &reads, "reads of a hot key")}
}

// scans looks for keys that never change. Each scan must find each of them once.
func scans(c *livecluster.Cluster) feature {
	const prefix, keys = "scanned/", 300
	for i := range keys {
		suite.Eventually(c.T, "a key is set", func() error {
			_, err := c.Client.Set(c.T.Context(), fmt.Sprint(prefix, i), nil)
			return err
		})
	}
	var whole atomic.Int64
	scan := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		found := map[string]bool{}
		for cursor, first := "", true; first || cursor != ""; first = false {
			page, next, err := cl.ScanPage(ctx, prefix, cursor, 20)
			if think(ctx, 2*time.Second) != nil { // so that faults and splits hit the scan
				return
			}
			if workload.Failed(c.T, err) {
				if first {
					return
				}
				continue
			}
			for _, e := range page {
				if found[e.Key] {
					c.T.Errorf("a scan found %s twice", e.Key)
				}
				found[e.Key] = true
			}
			cursor = next
		}
		if whole.Add(1); len(found) != keys {
			c.T.Errorf("a scan found %d of %d keys", len(found), keys)
		}
	}
	return feature{activities: []activity{{2, scan}}, check: counted(c, &whole, "scans found each key once")}
}

// streams follows a stream. It must have each acknowledged entry once, in order.
func streams(c *livecluster.Cluster) feature {
	var acknowledged []string // the ids
	written := 0
	add := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		written++
		if id, _, err := cl.StreamAt("stream").Add(ctx, map[string]string{"n": strconv.Itoa(written)}); !workload.Failed(c.T, err) {
			acknowledged = append(acknowledged, id)
		}
	}
	after, ids, numbers := "", map[string]bool{}, map[string]bool{}
	next := func(ctx context.Context, cl *client.Client) (more bool, err error) {
		entries, _, err := cl.StreamAt("stream").Read(ctx, after, 100)
		for _, e := range entries {
			if numbers[e.Fields["n"]] {
				c.T.Errorf("the stream has %v twice", e)
			}
			after, ids[e.ID], numbers[e.Fields["n"]] = e.ID, true, true
		}
		return len(entries) > 0, err
	}
	follow := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		_, err := next(ctx, cl)
		workload.Failed(c.T, err)
	}
	return feature{activities: []activity{{1, add}, {1, follow}}, check: func() {
		suite.Eventually(c.T, "the stream is read to its end", func() (err error) {
			for more := true; more; {
				more, err = next(c.T.Context(), c.Client)
			}
			return err
		})
		for _, id := range acknowledged {
			if !ids[id] {
				c.T.Errorf("the reader of the stream has missed %s", id)
			}
		}
		c.T.Logf("%d entries of a stream", len(ids))
	}}
}

// channels has Redis clients publish numbers. A subscriber may miss some, but must get those of one connection in order.
func channels(c *livecluster.Cluster) feature {
	var publishers, messages atomic.Int64
	at := func(use func(context.Context, *redisconn.Conn)) activity {
		return activity{2, func(ctx context.Context, _ *client.Client, random *rand.Rand) {
			if conn, err := c.Nodes[random.IntN(len(c.Nodes))].DialRedis(); err == nil {
				defer conn.Close()
				defer context.AfterFunc(ctx, func() { conn.Close() })()
				use(ctx, &redisconn.Conn{Socket: conn, In: bufio.NewReader(conn)})
			}
		}}
	}
	publish := func(ctx context.Context, conn *redisconn.Conn) {
		who := publishers.Add(1)
		for n := 1; think(ctx, time.Second) == nil; n++ {
			if _, err := conn.Do("PUBLISH", "news", fmt.Sprint(who, " ", n)); err != nil {
				return
			}
		}
	}
	subscribe := func(_ context.Context, conn *redisconn.Conn) {
		last := map[int]int{}
		for answer, err := conn.Do("SUBSCRIBE", "news"); err == nil && answer[0] != '-'; answer, err = conn.Read() {
			if lines := strings.Split(answer, "\r\n"); lines[2] == "message" {
				var who, n int
				if _, err := fmt.Sscan(lines[6], &who, &n); err != nil || n <= last[who] {
					c.T.Errorf("a subscriber got %q after %d", lines[6], last[who])
				}
				last[who] = n
				messages.Add(1)
			}
		}
	}
	return feature{activities: []activity{at(publish), at(subscribe)}, check: counted(c, &messages, "messages of a channel came in order")}
}

// loadedValues loads values that expire soon. Each caller must get the value of its key.
func loadedValues(c *livecluster.Cluster) feature {
	var loads atomic.Int64
	get := func(ctx context.Context, cl *client.Client, random *rand.Rand) {
		key := fmt.Sprint("loaded/", random.IntN(3))
		v, err := cl.GetOrLoad(ctx, key, client.Loader{TTL: 2 * time.Second, Stale: time.Second, Load: func(ctx context.Context) ([]byte, error) {
			loads.Add(1)
			return []byte(key), think(ctx, 300*time.Millisecond)
		}})
		if !workload.Failed(c.T, err) && string(v.Bytes) != key {
			c.T.Errorf("%s has the value %q", key, v.Bytes)
		}
	}
	return feature{activities: []activity{{2, get}}, check: counted(c, &loads, "values were loaded")}
}
