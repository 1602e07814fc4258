package archiver

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

const (
	prunePeriod = 10 * time.Minute
	// With a limit on the size, a pass lists the whole archive. Passes then take one part in pruneShare of the time, at most.
	leastPrunePeriod = 5 * time.Second
	pruneShare       = 200
	// unfinishedPeriod is the time between two searches for the remains of killed uploads.
	unfinishedPeriod = 6 * time.Hour
)

// prune deletes old objects while this node coordinates.
func (d *destination) prune(ctx context.Context) {
	const task = "pruning"
	searched := time.Now()
	for pause := leastPrunePeriod; tasks.Pause(ctx, pause); {
		if !d.coordinates() {
			d.health.report(ctx, task, nil)
			continue
		}
		began := time.Now()
		settings := d.settings()
		store, err := d.find(ctx)
		if errors.Is(err, archive.ErrNoArchive) {
			continue
		}
		if err == nil {
			err = store.Prune(ctx, archive.Limits{Now: d.cluster.Now(), Keep: settings.Keep(), MaxBytes: max(settings.MaxBytes, 0)})
		}
		if err == nil && time.Since(searched) > unfinishedPeriod && !d.clockIsAhead() {
			searched = time.Now()
			err = store.DeleteUnfinished(ctx)
		}
		d.health.report(ctx, task, err)
		pause = min(prunePeriod, settings.Keep()/4)
		switch {
		case err != nil:
			pause = 2 * leastPrunePeriod
		case settings.MaxBytes > 0:
			pause = min(pause, max(leastPrunePeriod, pruneShare*time.Since(began)))
		}
	}
}

// clockIsAhead reports whether running uploads could look old to the store, which judges them by this node's system clock.
func (d *destination) clockIsAhead() bool {
	return time.Since(time.UnixMilli(d.cluster.Now()+d.cluster.Map().WallOffset)) > time.Minute
}
