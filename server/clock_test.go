package server_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// TestClocksJump, all as one, so that it does not matter who leads. That ends what has had its time, such as the sessions in which
// nodes write for Redis clients, and nothing else. What has ended stays so when the clocks come back.
func TestClocksJump(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64 // ms
	// With this hash, each step writes to both groups.
	cluster := server.NewLocal(t, server.LocalConfig{Nodes: 3, Slots: "xxhash", Clock: func() int64 { return time.Now().UnixMilli() + ahead.Load() }})
	c := connect(t, cluster.Endpoints())
	for i, step := range []struct {
		at    time.Duration // ahead of the right time
		ended []string      // of the records of an hour that were written before
		lives []string
	}{
		{at: 0},
		{at: -2 * time.Hour, lives: []string{"0"}},
		{at: 2 * time.Hour, ended: []string{"0", "1"}},
		{at: 0, ended: []string{"0", "1"}, lives: []string{"2"}},
	} {
		ahead.Store(step.at.Milliseconds())
		for _, key := range step.ended {
			if v, err := c.Get(t.Context(), key); !errors.Is(err, client.ErrNotFound) {
				t.Errorf("step %d: the record of step %s: %+v, %v; want it ended", i, key, v, err)
			}
		}
		for _, key := range step.lives {
			if v, err := c.Get(t.Context(), key); err != nil || v.TTL <= 0 || v.TTL > time.Hour {
				t.Errorf("step %d: the record of step %s: %v left, %v; want at most an hour", i, key, v.TTL, err)
			}
		}
		if _, err := c.Set(t.Context(), fmt.Sprint(i), []byte("v"), client.WithTTL(time.Hour)); err != nil {
			t.Fatal(err)
		}
		if got, want := overRedis(t, cluster.Redis()[0], "INCR steps\r\nPING"), fmt.Sprintf(":%d +PONG", i+1); got != want {
			t.Errorf("step %d: the counter is %q, want %q", i, got, want)
		}
	}
}
