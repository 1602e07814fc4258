package process

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

var rounds = flag.Int("rounds", 1, "how many times a rolling restart goes round")

// TestRollingRestartShowsClientsNoErrors stops each node in turn with SIGTERM and
// starts it again, while callers write and read through a client as it comes.
func TestRollingRestartShowsClientsNoErrors(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3)
	c.WaitCaughtUp()
	ctx, stop := context.WithCancel(t.Context())
	var calls atomic.Int64
	var wg sync.WaitGroup
	for i := range 16 {
		wg.Go(func() {
			if err := readOwnWrites(c, ctx, fmt.Sprintf("caller-%d", i), &calls); err != nil {
				t.Error(err)
			}
		})
	}
	for range *rounds {
		for _, n := range c.Nodes {
			suite.AwaitCalls(t, &calls)
			n.Stop()
			suite.AwaitCalls(t, &calls)
			n.Start()
			waitCaughtUpUnderLoad(c)
		}
	}
	suite.AwaitCalls(t, &calls)
	stop()
	wg.Wait()
	t.Logf("%d calls", calls.Load())
}

// readOwnWrites counts key up and reads it back until ctx ends. Any error ends it.
func readOwnWrites(c *livecluster.Cluster, ctx context.Context, key string, calls *atomic.Int64) error {
	for i := 0; ctx.Err() == nil; i++ {
		want := strconv.Itoa(i)
		// A call that is under way when the test ends is let through.
		call := context.WithoutCancel(ctx)
		if _, err := c.Client.Set(call, key, []byte(want)); err != nil {
			return fmt.Errorf("set %s to %s: %w", key, want, err)
		}
		v, err := c.Client.Get(call, key, client.At(client.Linearizable))
		if err != nil || string(v.Bytes) != want {
			return fmt.Errorf("get %s: %q, %w; want %s", key, v.Bytes, err, want)
		}
		calls.Add(2)
	}
	return nil
}

// waitCaughtUpUnderLoad returns once every node is up and no replica is far behind.
func waitCaughtUpUnderLoad(c *livecluster.Cluster) {
	c.T.Helper()
	suite.Eventually(c.T, "all replicas catch up", func() error {
		nodes, err := c.Status()
		if err != nil {
			return err
		}
		return nearlyCaughtUp(nodes, c.ClusterMap())
	})
}

func nearlyCaughtUp(nodes []clusterop.NodeStatus, m placement.Map) error {
	const few = 100 // entries
	commit := map[uint64]uint64{}
	for _, n := range nodes {
		for _, r := range n.Replicas {
			commit[r.Group] = max(commit[r.Group], r.Commit)
		}
	}
	for _, n := range nodes {
		wanted := len(m.Replicas(n.Node)) + 1 // with the meta group
		if n.State != "up" || len(n.Replicas) < wanted {
			return fmt.Errorf("%s is %s with %d of %d replicas", n.Node, n.State, len(n.Replicas), wanted)
		}
		for _, r := range n.Replicas {
			if livecluster.Reached(r)+few < commit[r.Group] {
				return fmt.Errorf("%s: %+v", n.Node, r)
			}
		}
	}
	return nil
}
