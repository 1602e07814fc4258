package archive

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"time"
)

// Pruning withdraws times by deleting their points. The next pass deletes the bases and segments that only those times needed. So a pass
// can end anywhere, and a restore that has just begun has until the next one.

// flushLife is how long the state before a flush outlasts the limit on the size, in ms.
const flushLife = 24 * 60 * 60 * 1000

// Limits say what an archive keeps. It always keeps its newest point.
type Limits struct {
	Now      int64 // cluster time, in ms
	Keep     time.Duration
	MaxBytes int64 // 0 is no limit
}

// Prune drops the times that are too old, and then the oldest until the rest fits.
func (a *Archive) Prune(ctx context.Context, limits Limits) error {
	if err := a.deleteUnneeded(ctx); err != nil {
		return err
	}
	eras, err := a.listEras(ctx)
	if err != nil {
		return err
	}
	points, err := collect(a.points(ctx))
	if err != nil {
		return err
	}
	timeAgo := func(age int64) int64 { return eras.logTime(eras.countBack(points, limits.Now, age), nil) }
	horizon := timeAgo(limits.Keep.Milliseconds())
	if limits.MaxBytes > 0 {
		fitting, err := a.oldestFitting(ctx, limits.MaxBytes, timeAgo(flushLife))
		if err != nil {
			return err
		}
		horizon = max(horizon, fitting)
	}
	old := slices.DeleteFunc(points, func(p PointName) bool { return p.Time > horizon })
	for i, p := range slices.Backward(old) {
		if p.groups > 0 {
			return deleteAll(ctx, a, old[:i])
		}
	}
	return nil
}

// countBack returns the cluster time that is age ms before now. A time without points counts as pointReach at most: only a system clock
// tells how long a cluster was down, while a running one measures the time between its points with monotonic clocks.
func (all eras) countBack(points []PointName, now, age int64) int64 {
	for _, p := range slices.Backward(points) {
		earlier := min(now, all.clusterTime(p.Time))
		counted := min(now-earlier, pointReach)
		if age <= counted {
			break
		}
		age -= counted
		now = earlier
	}
	return now - age
}

// DeleteUnfinished removes what killed uploads have left behind.
func (a *Archive) DeleteUnfinished(ctx context.Context) error { return a.store.DeleteUnfinished(ctx) }

func deleteAll[T interface{ name() string }](ctx context.Context, a *Archive, objects []T) error {
	if len(objects) == 0 {
		return nil
	}
	names := make([]string, len(objects))
	for i, o := range objects {
		names[i] = o.name()
	}
	return a.store.Delete(ctx, names)
}

// oldestPoint returns one without marks if there is none.
func (a *Archive) oldestPoint(ctx context.Context) (Point, error) {
	for name, err := range a.points(ctx) {
		if err != nil {
			return Point{}, err
		}
		p, err := a.readPoint(ctx, name)
		if name.groups > 0 && !isDamage(err) {
			return p, err
		}
	}
	return Point{}, nil
}

// deleteUnneeded deletes all that comes before the oldest point's objects.
func (a *Archive) deleteUnneeded(ctx context.Context) error {
	oldest, err := a.oldestPoint(ctx)
	if err != nil {
		return err
	}
	for _, m := range oldest.Marks {
		if err := a.deleteBefore(ctx, m); err != nil {
			return err
		}
	}
	notes, err := a.flushNotes(ctx, oldest.Time-pointReach)
	if err != nil {
		return err
	}
	if err := deleteAll(ctx, a, notes); err != nil {
		return err
	}
	configs := list(a.store.List(ctx, configsFolder, ""), parseConfig)
	old, err := collectWhile(configs, func(c configName) bool { return int64(c) < oldest.Time-ConfigLife })
	if err != nil {
		return err
	}
	return deleteAll(ctx, a, old)
}

// deleteBefore deletes what a group has before the base of a mark.
func (a *Archive) deleteBefore(ctx context.Context, m Mark) error {
	bases, err := a.basesOf(ctx, m.Group)
	if err != nil {
		return err
	}
	for i, b := range slices.Backward(bases) {
		if b.Timeline != m.Timeline || b.Index > m.Index {
			continue
		}
		if err := deleteAll(ctx, a, bases[:i]); err != nil {
			return err
		}
		log := list(a.store.List(ctx, fmt.Sprintf(logFolder+"%04d/", m.Group), ""), parseSegment)
		old, err := collectWhile(log, func(s Segment) bool { return s.name() < b.logAfter(b.Index) })
		if err != nil {
			return err
		}
		return deleteAll(ctx, a, old)
	}
	return nil
}

// oldestFitting returns the time of the oldest point from which on the bases and segments have at most maxBytes, or as few as possible.
// But it is before all flushes from the time flushesFrom on.
func (a *Archive) oldestFitting(ctx context.Context, maxBytes, flushesFrom int64) (int64, error) {
	r := NewReader(a)
	err := r.listAll(ctx)
	if err != nil || len(r.catalog.points) == 0 {
		return 0, err
	}
	c := r.catalog
	maxBytes = max(maxBytes, c.bytesFrom(c.points[len(c.points)-1].Time))
	i := sort.Search(len(c.points), func(i int) bool { return c.bytesFrom(c.points[i].Time) <= maxBytes })
	fitting := c.points[i].Time
	for _, f := range r.flushes {
		if f.Time >= flushesFrom {
			return min(fitting, f.Time-noteSkew), nil
		}
	}
	return fitting, nil
}

// bytesFrom returns the size of the bases and segments that the times from a given one on need.
func (c *catalog) bytesFrom(time int64) (bytes int64) {
	var complete uint64 // a group that needs no older chain
	for _, ch := range slices.Backward(c.chains) {
		if ch.end.Group == complete {
			continue
		}
		first, _ := ch.route(untilTime(time))
		if first.Time <= time {
			complete = first.Group
		}
		for _, b := range ch.bases[slices.Index(ch.bases, first):] {
			bytes += b.size
		}
		for _, s := range ch.between(first.Index, untilIndex(ch.end.Index)) {
			bytes += s.size
		}
	}
	return bytes
}
