package bench

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/net/loadgen"
)

// Watchers follow all keys of a load.
type Watchers struct {
	events  atomic.Int64
	stop    context.CancelFunc
	watches errgroup.Group
}

// Watch starts n watches.
func Watch(ctx context.Context, cl *client.Client, n int) *Watchers {
	w := new(Watchers)
	ctx, w.stop = context.WithCancel(ctx)
	for range n {
		w.watches.Go(func() error {
			for _, err := range cl.Watch(ctx, string(loadgen.AppendKey(nil, 1)[:6]), client.WatchPrefix()) {
				if err != nil && ctx.Err() == nil {
					return err
				}
				w.events.Add(1)
			}
			return nil
		})
	}
	return w
}

// Events returns how many events have come so far, over all watches.
func (w *Watchers) Events() int64 { return w.events.Load() }

// Close ends the watches, and returns the error of one that ended before.
func (w *Watchers) Close() error {
	w.stop()
	return w.watches.Wait()
}
