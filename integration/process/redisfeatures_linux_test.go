package process

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// journals is a redisload.Journal over all groups: scripts on several keys, and the order of pipelines.
func journals(c *livecluster.Cluster) feature {
	j := redisload.NewJournal(c.T, "journal:")
	dial := func(random *rand.Rand) *redisconn.Conn {
		conn, err := c.Nodes[random.IntN(len(c.Nodes))].DialRedis()
		if err != nil {
			return nil
		}
		_ = conn.SetDeadline(time.Now().Add(suite.Timeout)) // a failure shows in the first command
		return &redisconn.Conn{Socket: conn, In: bufio.NewReader(conn)}
	}
	var steps atomic.Int64
	step := func(_ context.Context, _ *client.Client, random *rand.Rand) {
		j.Step(random, fmt.Sprint(steps.Add(1)), dial)
	}
	return feature{activities: []activity{{2, step}}, check: func() {
		conn := dial(rand.New(rand.NewPCG(1, 1)))
		if conn == nil {
			c.T.Fatal("a node takes no Redis client")
		}
		defer conn.Socket.Close()
		j.Check(conn)
	}}
}

// evictedHashes overfills the quota of a rule. Each hash must be whole or gone, and the other features must lose nothing.
func evictedHashes(o *operator) feature {
	const (
		write = "for i = 1, 40 do redis.call('HSET', KEYS[1], i, string.rep('v', 500)) end return 1"
		count = "return #redis.call('HVALS', KEYS[1])"
	)
	c := o.cluster
	o.must("rule", "set", "evicted:", "--evict", "lru", "--max-bytes", "1MiB")
	var written [200]atomic.Bool
	var evicted atomic.Int64
	step := func(ctx context.Context, conn *bufio.ReadWriter) error {
		s, i := &conversation{conn: conn}, rand.IntN(len(written))
		key, existed := fmt.Sprint("evicted:", i), written[i].Load()
		switch fields := s.ask("EVAL_RO", count, "1", key); {
		case fields == ":0" && existed:
			evicted.Add(1)
		case strings.HasPrefix(fields, ":") && fields != ":0" && fields != ":40":
			c.T.Errorf("%s has %s of 40 fields", key, fields[1:])
		}
		if s.ask("EVAL", write, "1", key) == ":1" {
			written[i].Store(true)
		}
		return cmp.Or(s.err, think(ctx, time.Second))
	}
	return feature{activities: atEachNode(c, 1, step), healed: func() {
		if !suite.ComesTrue(suite.Timeout, func() bool { return evicted.Load() > 0 }) {
			c.T.Error("no hash was evicted")
		}
		c.T.Logf("%d hashes were found evicted", evicted.Load())
	}}
}
