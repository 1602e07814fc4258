package undo

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/alldatabases"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var everything = Scope{Database: AllDatabases}

type cluster struct {
	*testing.T
	local  *server.Local
	client *client.Client
	redis  redis.Conn
	ahead  atomic.Int64 // of the nodes' clock, in ms
}

func newCluster(t *testing.T, cfg server.LocalConfig) *cluster {
	t.Parallel()
	c := &cluster{T: t}
	cfg.Clock = func() int64 { return time.Now().UnixMilli() + c.ahead.Load() }
	cfg.Slots = testhash.Hash().String()
	c.local = server.NewLocal(t, cfg)
	c.connect(client.Config{})
	c.redis = c.dial()
	return c
}

func (c *cluster) connect(cfg client.Config) {
	cfg.Endpoints = c.local.Endpoints()
	connected, err := client.New(c.Context(), cfg)
	c.must(err)
	c.Cleanup(func() { connected.Close() })
	c.client = connected
}

func (c *cluster) dial() redis.Conn {
	conn, err := redis.Dial("tcp", c.local.Redis()[0], redis.DialReadTimeout(time.Minute))
	c.must(err)
	c.Cleanup(func() { conn.Close() })
	return conn
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) do(name string, args ...any) string {
	c.Helper()
	reply, err := alldatabases.Do(c.redis, name, args...)
	c.must(err)
	return text(reply)
}

func text(reply any) string {
	switch reply := reply.(type) {
	case []byte:
		return string(reply)
	case []any:
		parts := make([]string, len(reply))
		for i := range reply {
			parts[i] = text(reply[i])
		}
		return fmt.Sprint(parts)
	}
	return fmt.Sprint(reply)
}

func (c *cluster) expect(want, name string, args ...any) {
	c.Helper()
	if got := c.do(name, args...); got != want {
		c.Errorf("%s %v = %.200q, want %.200q", name, args, got, want)
	}
}

func (c *cluster) ask(o op.Op) op.Result {
	c.Helper()
	res, err := direct.Of(c.client).Ask(c.Context(), o, client.Fresh)
	c.must(err)
	return res
}

// instant is a backup.
type instant struct {
	at     int64
	groups [][]byte
}

func (i instant) read(visit func(uint16, []op.Adopted) error) error {
	for _, group := range i.groups {
		if _, err := raftfsm.Read(bytes.NewReader(group), visit); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) save() instant {
	c.Helper()
	saved, err := direct.Of(c.client).Save(c.Context())
	c.must(err)
	past := instant{at: saved.Time, groups: make([][]byte, len(saved.Groups))}
	for i, g := range saved.Groups {
		c.must(backup.Download(c.Context(), c.client, g, 0, func(b []byte) error {
			past.groups[i] = append(past.groups[i], b...)
			return nil
		}))
	}
	return past
}

func (c *cluster) plan(scope Scope, past instant) *Plan {
	c.Helper()
	plan, err := NewPlan(c.Context(), c.client, scope, past.read, past.at, nil)
	c.must(err)
	c.Cleanup(func() { plan.Close() })
	return plan
}

func (c *cluster) apply(plan *Plan, want Counts) {
	c.Helper()
	written := int64(0)
	got, err := plan.Apply(c.Context(), func(keys int) { written += int64(keys) })
	c.must(err)
	c.expectCounts(got, want)
	if written != plan.Changes() {
		c.Errorf("progress adds up to %d keys, want %d", written, plan.Changes())
	}
}

func (c *cluster) expectCounts(got, want Counts) {
	c.Helper()
	if got != want {
		c.Errorf("counts = %+v, want %+v", got, want)
	}
}

// undo also checks that the plan comes true, and that nothing is left to do.
func (c *cluster) undo(scope Scope, past instant) Counts {
	c.Helper()
	plan := c.plan(scope, past)
	c.apply(plan, plan.Counts)
	if again := c.plan(scope, past); again.Changes() != 0 {
		c.Errorf("a second plan has %+v: %v", again.Counts, again.Samples)
	}
	return plan.Counts
}
