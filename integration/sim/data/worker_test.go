package data

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/queue"
)

// TestSimAWorkerThatIsCutOffHearsFirst: the context of its handler ends before another worker gets the job.
func TestSimAWorkerThatIsCutOffHearsFirst(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		first, next := queue.New(c.From(c.Init[0].ID), "mail"), queue.New(c.From(c.Init[1].ID), "mail")
		if _, err := first.Push(t.Context(), queue.Job{}); err != nil {
			t.Fatal(err)
		}
		var worker sync.WaitGroup
		defer worker.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		began := make(chan context.Context, 1)
		worker.Go(func() {
			_ = first.Work(ctx, func(ctx context.Context, _ *queue.Attempt) error {
				began <- ctx
				<-ctx.Done()
				return ctx.Err()
			}, queue.Options{Workers: 1})
		})
		handling := <-began
		c.Fabric.Isolate(c.Init[0].ID)
		defer c.Fabric.HealAll()
		if _, err := next.Claim(t.Context(), 1, time.Hour, "next"); err != nil {
			t.Fatal(err)
		}
		if err := context.Cause(handling); !errors.Is(err, queue.ErrLost) {
			t.Errorf("another worker has the job, and the first one has heard %v, want %v", err, queue.ErrLost)
		}
	})
}
