package migrate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// clusterFeed turns the events of a cluster into changes.
type clusterFeed struct {
	cluster *Cluster
	scope   scope
	changes *changes
	cursor  string
	barrier string   // the value that catchUp writes
	passed  sync.Map // the keys at which the feed has shown it
}

// begin starts at the present. All keys count as changed.
func (f *clusterFeed) begin(ctx context.Context) error {
	defer f.changes.addAll()
	return retry(ctx, func() (err error) {
		_, f.cursor, err = f.cluster.client.WatchBatch(ctx, "", 1, 0, client.WatchPrefix())
		return err
	})
}

// run returns only with an error.
func (f *clusterFeed) run(ctx context.Context) error {
	for {
		for event, err := range f.cluster.client.Watch(ctx, "", client.WatchPrefix(), client.WatchFrom(f.cursor)) {
			switch key := keyOf(event.Key); {
			case errors.Is(err, client.ErrGone) || temporary(err) && ctx.Err() == nil:
				f.cluster.note(fmt.Sprintf("changes were missed, so all keys are copied again: %v", err))
			case err != nil:
				return err
			case !key.isOwn() && f.scope.owns(key):
				f.changes.add(key)
			case key.isOwn() && string(event.Value.Bytes) == f.barrier:
				f.passed.Store(key, true)
			}
		}
		if err := f.begin(ctx); err != nil {
			return err
		}
	}
}

// catchUp returns when the changes have all earlier writes. It writes a key in each group, and waits for its event.
func (f *clusterFeed) catchUp(ctx context.Context) error {
	c := f.cluster
	return retry(ctx, func() (err error) {
		if c.placed, err = c.client.Map(ctx); err != nil {
			return err
		}
		for _, key := range c.laneKeys(journalName) {
			if _, passed := f.passed.Load(key); !passed {
				_, err = c.client.Set(ctx, key.native(), []byte(f.barrier), client.WithTTL(time.Millisecond))
				if err == nil {
					err = op.Unavailable("the cluster's last changes have not arrived")
				}
			}
		}
		return err
	})
}
