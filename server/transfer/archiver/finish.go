package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A node that stops has closed its ports for clients. It then adds a restore point, which has all that it has acknowledged, and waits
// until that is stored. If other nodes are stopping too, it stays until they have their points: they may need it for a majority. The last
// node of a cluster has no majority, and uploads the entries that it has applied.

const (
	// electionPatience is how long a stopping node tries to get its point.
	electionPatience = 3 * time.Second
	// pointPatience is how long it waits for that point before it adds another one.
	pointPatience = 2 * time.Second
)

// finish returns nil when the archive has all that the node has acknowledged.
func (d *destination) finish(ctx context.Context) error {
	err := d.storeRest(ctx)
	d.finished.Store(true)
	isUnfinished := func(other answer) bool { return other.Unfinished }
	for slices.ContainsFunc(d.askOthers(ctx), isUnfinished) {
		tasks.Pause(ctx, pollPause)
	}
	return err
}

func (d *destination) storeRest(ctx context.Context) error {
	point, err := d.lastPoint(ctx)
	if err != nil {
		if len(d.cluster.Map().Groups) > 1 {
			d.cfg.Logger.Warn("no last restore point can be marked; any later writes can be restored once the cluster runs again", "err", err)
		}
		return d.uploadApplied(ctx)
	}
	stored := d.awaitPointOrLater(ctx, point)
	for stored && d.coordinator.queue.waiting.Load() > 0 { // points from a time when this node coordinated
		stored = tasks.Pause(ctx, pollPause)
	}
	if !stored {
		return errors.New(cmp.Or(d.status().Problem, "the upload is not done after --stop-timeout"))
	}
	return nil
}

// awaitPointOrLater asks for further points meanwhile. The first may have gone to a coordinator that has handed over since, or may lie
// before a group's first base.
func (d *destination) awaitPointOrLater(ctx context.Context, point int64) bool {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, pointPatience)
		stored := d.awaitPoint(attempt, point)
		cancel()
		if stored {
			return true
		}
		_, _ = d.point(ctx, clusterop.PointRequested) // an earlier one may still be stored
	}
	return false
}

func (d *destination) lastPoint(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, electionPatience)
	defer cancel()
	for {
		point, err := d.point(ctx, clusterop.PointRequested)
		if err == nil || !tasks.Pause(ctx, pollPause) {
			return point, err
		}
	}
}

// uploadApplied continues the timelines that this node knows. Applied entries are committed, so that needs no leader.
func (d *destination) uploadApplied(ctx context.Context) error {
	for _, value := range d.replicas.Range {
		u := &logUploader{replica: value.(*replica)}
		if err := u.extend(ctx); err != nil {
			return fmt.Errorf("the log of group %d: %w", u.log.Group(), err)
		}
	}
	return nil
}
