package archiver

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

const (
	// pointPeriod leaves time for a failover and for the upload, before the newest point is a minute old.
	pointPeriod = 30 * time.Second
	// markPatience is how long a flush or the like waits for its point.
	markPatience = 2 * time.Second
	// markRetry is the pause after a periodic point has failed. Each attempt may have paused writes.
	markRetry = 5 * time.Second
	// hearPeriod is the time between two questions of other nodes to the coordinator.
	hearPeriod = 5 * time.Second
	// lookPeriod is how soon a node finds that it coordinates, or that the configuration has changed.
	lookPeriod = 500 * time.Millisecond
)

// coordinator marks restore points while this node leads the meta group.
type coordinator struct {
	*destination
	queue *pointQueue

	turn   chan struct{} // is full while a point is marked; it guards the fields below
	last   int64         // the time of the last point
	epoch  uint64        // of the map that config is from
	config []byte
	flush  clusterFlush
}

func newCoordinator(d *destination) *coordinator {
	return &coordinator{destination: d, queue: newPointQueue(d), turn: make(chan struct{}, 1)}
}

func (c *coordinator) run(ctx context.Context) {
	const task = "marking a restore point"
	var marked, heard time.Time
	var epoch uint64 // at the last point
	for healthy := time.Now(); tasks.Pause(ctx, lookPeriod); {
		if !c.coordinates() {
			marked = time.Time{}
			healthy = time.Now()
			c.health.report(ctx, task, nil)
			heard = c.hear(ctx, heard)
			continue
		}
		present := c.cluster.Map().Epoch
		if time.Since(marked) < pointPeriod && (epoch == present || time.Since(marked) < solePeriod) {
			continue
		}
		_, err := c.addPoint(ctx, clusterop.PointPeriodic, "")
		if err == nil {
			epoch = present
			marked = time.Now()
			healthy = marked
		}
		if err == nil || time.Since(healthy) > 2*pointPeriod { // an election is no problem of the archive
			c.health.report(ctx, task, err)
		}
		if err != nil {
			tasks.Pause(ctx, markRetry)
		}
	}
}

// hear asks the coordinator for the newest restore point, if that is due. It returns when it has last asked.
func (c *coordinator) hear(ctx context.Context, last time.Time) time.Time {
	if time.Since(last) < hearPeriod && c.health.newest() != 0 {
		return last
	}
	reply, _ := c.ask(ctx, c.cluster.Leader(metaGroup), call{}) // without an answer, the point ages
	c.health.noteRestorable(reply.Newest)
	return time.Now()
}

// addPoint marks the present instant, and queues it for the store. If the groups cannot be marked before a flush or the like, the
// archive still gets its time. So before-flush never means an earlier flush. master is that of a partial flush, or "". The time is 0 for a
// flush that gets no point.
func (c *coordinator) addPoint(ctx context.Context, reason, master string) (time int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, markPatience)
	defer cancel()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return 0, errors.New("other restore points are being marked")
	}
	if c.flush.continuesWith(master) {
		c.flush.add(master)
		return c.flush.point, nil
	}
	if reason == clusterop.PointFlush && !c.queue.takesFlushPoint() {
		return 0, nil
	}
	p, keys, err := c.mark(ctx)
	for err != nil && tasks.Pause(ctx, 2*pollPause) { // a split or a backup is in the way only for a moment
		p, keys, err = c.mark(ctx)
	}
	switch {
	case err != nil && (reason == clusterop.PointPeriodic || reason == clusterop.PointRequested || reason == clusterop.PointUndo):
		return 0, err
	case err == nil && reason == clusterop.PointFlush && keys == 0:
		return p.Time, nil // a repeated flush must not hide the first one
	}
	if reason == clusterop.PointFlush {
		c.flush = clusterFlush{point: p.Time}
		c.flush.add(master)
	}
	p.Reason = reason
	c.last = p.Time
	c.queue.add(p)
	return p.Time, err
}

// mark returns a point without a reason, and the number of its keys. After an error it has no marks.
func (c *coordinator) mark(ctx context.Context) (p queuedPoint, keys int64, err error) {
	m := c.cluster.Map()
	p.config = c.configOf(m)
	p.epoch = m.Epoch
	p.offsets = archive.Offsets{Log: m.LogOffset, Wall: m.WallOffset}
	p.Time = max(c.cluster.Now()+m.LogOffset, c.last+1, c.health.newest())
	marks, err := c.cluster.Marks(ctx, m)
	for _, mark := range marks {
		p.Time = max(p.Time, mark.Time)
		p.Marks = append(p.Marks, archive.Mark{Timeline: archive.Timeline{Group: mark.Group}, Index: mark.Index, Digest: mark.Digest})
		keys += mark.Keys
	}
	p.Restored = m.Restored != 0
	p.Blank = !p.Restored && keys == 0
	return p, keys, err
}

// configOf lets queued points share the memory of an unchanged configuration.
func (c *coordinator) configOf(m placement.Map) []byte {
	if m.Epoch != c.epoch {
		c.epoch = m.Epoch
		if config := archive.EncodeConfig(m); !bytes.Equal(config, c.config) {
			c.config = config
		}
	}
	return c.config
}
