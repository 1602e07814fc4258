package archiver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

const (
	// queueBytes bounds the memory of the points that wait for the store. That is over a week of a small cluster.
	queueBytes = 8 << 20
	// maxFlushPoints bounds the points of flushes that a periodic point waits behind. The log tells of further flushes.
	maxFlushPoints = 16
	// uploadPatience is how long a point or a base waits for a log, before that counts as a problem.
	uploadPatience = 30 * time.Second
)

// queuedPoint is a point whose marks have no timelines yet.
type queuedPoint struct {
	archive.Point
	config  []byte
	epoch   uint64 // of the map
	offsets archive.Offsets
	bytes   int // of memory
}

// pointQueue stores points in their order, each when the logs have reached it. It continues after the node has stopped coordinating.
type pointQueue struct {
	*destination
	added  tasks.Signal
	stored atomic.Int64 // the time of the last point with marks
	// waiting counts the points in the queue, and the one that is being stored.
	waiting atomic.Int64

	// Of the configuration that was stored last. Only run uses them.
	archiveID  string
	config     []byte
	configTime int64
	recipients string
	epoch      uint64 // of the map whose offsets the archive has

	mu     sync.Mutex
	points []queuedPoint
	bytes  int
}

func newPointQueue(d *destination) *pointQueue {
	return &pointQueue{destination: d, added: tasks.NewSignal()}
}

// add makes room by dropping the oldest periodic points, or else the oldest.
func (q *pointQueue) add(p queuedPoint) {
	const pointBytes, markBytes = 128, 32
	q.mu.Lock()
	defer q.mu.Unlock()
	p.bytes = pointBytes + markBytes*len(p.Marks)
	if len(q.points) > 0 && !bytes.Equal(q.points[len(q.points)-1].config, p.config) {
		p.bytes += len(p.config)
	}
	for len(q.points) > 0 && q.bytes+p.bytes > queueBytes {
		i := max(slices.IndexFunc(q.points, func(old queuedPoint) bool { return old.Reason == clusterop.PointPeriodic }), 0)
		q.bytes -= q.points[i].bytes
		q.points = slices.Delete(q.points, i, i+1)
		q.waiting.Add(-1)
	}
	q.points = append(q.points, p)
	q.bytes += p.bytes
	q.waiting.Add(1)
	q.added.Send()
}

func (q *pointQueue) takesFlushPoint() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := 0
	for i := range q.points {
		if q.points[i].Reason == clusterop.PointFlush {
			waiting++
		}
	}
	return waiting < maxFlushPoints
}

func (q *pointQueue) dequeue() (p queuedPoint, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.points) == 0 {
		return p, false
	}
	p = q.points[0]
	q.points = q.points[1:]
	q.bytes -= p.bytes
	return p, true
}

func (q *pointQueue) run(ctx context.Context) {
	for await(ctx, q.added, pointPeriod) {
		for p, ok := q.dequeue(); ok && ctx.Err() == nil; p, ok = q.dequeue() {
			q.storeRepeatedly(ctx, p)
			q.waiting.Add(-1)
		}
	}
}

func (q *pointQueue) storeRepeatedly(ctx context.Context, p queuedPoint) {
	for ctx.Err() == nil {
		err := q.store(ctx, p)
		q.health.report(ctx, "the restore point", err)
		if err == nil {
			return
		}
		tasks.Pause(ctx, retryPause)
	}
}

func (q *pointQueue) store(ctx context.Context, p queuedPoint) error {
	if p.Time < q.health.newest()-q.settings().Keep().Milliseconds() {
		return nil // another coordinator may have pruned its objects
	}
	recipients := q.settings().Recipients // the keys of the store are not older
	store, err := q.openOrCreate(ctx)
	if err != nil {
		return err
	}
	err = q.awaitLogs(ctx, store, p.Marks)
	switch {
	case errors.Is(err, errInGap) && p.Reason == clusterop.PointPeriodic:
		return nil
	case errors.Is(err, errInGap):
		p.Marks = nil
	case err != nil:
		return err
	}
	if err := q.storeOffsets(ctx, store, p); err != nil {
		return err
	}
	if err := q.storeConfig(ctx, store, p, recipients); err != nil {
		return err
	}
	p.Config = q.configTime
	size, err := store.PutPoint(ctx, p.Point)
	if err != nil {
		return err
	}
	q.health.noteUpload(size)
	if len(p.Marks) > 0 {
		q.health.noteRestorable(p.Time)
		q.stored.Store(p.Time)
	}
	return nil
}

func (q *pointQueue) storeOffsets(ctx context.Context, store *archive.Archive, p queuedPoint) error {
	if store.ID == q.archiveID && p.epoch == q.epoch {
		return nil
	}
	if err := store.PutOffsets(ctx, p.Time, p.offsets); err != nil {
		return err
	}
	q.epoch = p.epoch
	return nil
}

func (q *pointQueue) storeConfig(ctx context.Context, store *archive.Archive, p queuedPoint, recipients string) error {
	unchanged := store.ID == q.archiveID && bytes.Equal(p.config, q.config) && recipients == q.recipients
	if unchanged && p.Time-q.configTime < archive.ConfigLife {
		return nil
	}
	size, err := store.PutConfig(ctx, p.Time, p.config)
	if err != nil {
		return err
	}
	q.health.noteUpload(size)
	q.archiveID = store.ID
	q.config = p.config
	q.configTime = p.Time
	q.recipients = recipients
	return nil
}

// errInGap means that a group's timeline begins after a point.
var errInGap = errors.New("the point is in a gap")

// awaitLogs sets the timeline of each mark, once the store has its entry.
func (q *pointQueue) awaitLogs(ctx context.Context, store *archive.Archive, marks []archive.Mark) error {
	pauses := backoff.Backoff{Min: 10 * time.Millisecond, Max: time.Second}
	deadline := time.Now().Add(uploadPatience)
	done := make([]bool, len(marks))
	for try := 0; ; try++ {
		var waiting error
		for i := range marks {
			if done[i] {
				continue
			}
			err := q.findTimeline(ctx, store, &marks[i])
			if errors.Is(err, errInGap) {
				return err
			}
			done[i] = err == nil
			if err != nil {
				waiting = fmt.Errorf("group %d: %w", marks[i].Group, err)
			}
		}
		if waiting == nil || time.Now().After(deadline) {
			return waiting
		}
		if err := pauses.Pause(ctx, try); err != nil {
			return err
		}
	}
}

func (q *pointQueue) findTimeline(ctx context.Context, store *archive.Archive, m *archive.Mark) error {
	reply, leader, err := q.askLeader(ctx, call{Group: m.Group, Hurry: true})
	p := reply.Progress
	switch {
	case err != nil:
		return err
	case p.Archive != store.ID:
		return fmt.Errorf("%s has not stored a base yet; all nodes need the same location, and must share a directory", leader)
	case m.Index < p.First:
		return errInGap
	case m.Index > p.End.Index:
		return fmt.Errorf("%s has not uploaded %d entries; the store is slow or down", leader, m.Index-p.End.Index)
	}
	m.Timeline = p.End.Timeline
	return nil
}
