package process

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestNodesGoOnAfterAPause stops processes under writes for longer than a write to the disk
// may take: all at once, a majority, and a leader. They go on by themselves. Not every pause
// finds a write on its way to the disk, so there are several.
func TestNodesGoOnAfterAPause(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const pause = 6 * time.Second
	c := livecluster.Start(t, 3, "--groups", "4", "--stall-after", "5s") // a busy disk takes half a second at times
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for i := range 32 {
		writers.Go(func() {
			for ctx.Err() == nil {
				_ = c.SetOnce(ctx, fmt.Sprint("load-", i), make([]byte, 20_000)) // most fail during a pause
			}
		})
	}
	for round := range suite.OrLong(1, 2) {
		for _, paused := range [][]*livecluster.Node{c.Nodes, c.Nodes[1:], {c.Leader(1)}} {
			for _, n := range paused {
				n.Pause()
			}
			_ = suite.Sleep(t.Context(), pause)
			for _, n := range paused {
				n.Resume()
			}
			c.Set("after a pause", "1")
			if i := slices.IndexFunc(c.Nodes, func(n *livecluster.Node) bool { return !n.Running() }); i >= 0 {
				t.Fatalf("round %d: %s has ended after a pause of %d nodes: %s", round, c.Nodes[i].ID, len(paused), c.Nodes[i].Cmd.ProcessState)
			}
		}
	}
	stop()
	writers.Wait()
	livecluster.WantEqualDigests(t, c.WaitCaughtUp())
}
