package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// This file chooses the instant for a time that somebody asks for.

// Instant is a state of the whole cluster that the archive has.
type Instant struct {
	Time     int64 // log time in ms since the Unix epoch
	WallTime int64
	// Flush is the one that follows the instant, if that was asked for.
	Flush *Flush
	// PerGroup says that the point of that flush is lost. Then each group has its state from just before its own part of the flush.
	PerGroup bool

	reader  *Reader
	point   Point // the newest one up to Time
	targets []target
}

// ClusterTime returns the time by which the deadlines of the records are judged.
func (in *Instant) ClusterTime() int64 { return in.reader.calendar.clusterTime(in.Time) }

// target is the state of one group at an instant.
type target struct {
	Timeline
	bound
	digest uint64 // 0 if it is not known
	// extra is an entry to apply behind the bound, or nil.
	extra []byte
}

// bound is the last entry to apply, by its index or by its time.
type bound struct {
	index uint64
	time  int64
}

func untilIndex(index uint64) bound { return bound{index, math.MaxInt64} }

func untilTime(time int64) bound { return bound{math.MaxUint64, time} }

func (b bound) includes(index uint64, time int64) bool { return index <= b.index && time <= b.time }

// errNotOffered means that a time is in no span of the catalog.
var errNotOffered = errors.New("the time is not offered")

// Choose returns the newest instant up to a time. With one group that is the time itself, or that of the last write before it. With
// several, it is at most a minute earlier.
func (r *Reader) Choose(ctx context.Context, when When) (*Instant, error) {
	points, err := r.listPoints(ctx)
	if err != nil {
		return nil, err
	}
	time, err := r.timeOf(when, points)
	if err != nil {
		return nil, err
	}
	r.catalog, err = r.newCatalog(ctx, points, time-2*pointReach, r.damage)
	if err != nil {
		return nil, err
	}
	if when == (When{}) {
		time = r.latest(time)
	}
	var in *Instant
	flushes := r.flushesOfScope()
	i := slices.IndexFunc(flushes, func(f *Flush) bool { return when.Time != 0 && f.Time == time })
	switch {
	case when.Before == clusterop.PointFlush:
		in, err = r.chooseFlush(ctx)
	case i >= 0:
		in, err = r.beforeFlush(ctx, flushes[i])
	default:
		in, err = r.offeredInstant(ctx, time)
	}
	if err != nil {
		return nil, err
	}
	in.WallTime = r.calendar.wallTime(in.Time)
	asked := r.calendar.offsetOf(when.Time)
	if when.Time != 0 && r.calendar.offsetOf(in.ClusterTime()+asked) == asked { // answer by the same clock
		in.WallTime = in.ClusterTime() + asked
	}
	return in, nil
}

// offeredInstant returns the newest instant up to a time, or an error that names the nearest good times.
func (r *Reader) offeredInstant(ctx context.Context, time int64) (*Instant, error) {
	in, err := r.instantAt(ctx, time)
	if err != nil {
		return r.chooseAgain(ctx, time, err)
	}
	return in, nil
}

// chooseAgain lists all after a failure, since older objects may serve as well. An error needs that list, too.
func (r *Reader) chooseAgain(ctx context.Context, time int64, failure error) (*Instant, error) {
	damaged := r.damage.noteError(failure)
	if !damaged && !errors.Is(failure, errNotOffered) {
		return nil, failure
	}
	if err := r.listAll(ctx); err != nil {
		return nil, err
	}
	if damaged {
		return nil, r.refuse(time, failure)
	}
	in, err := r.instantAt(ctx, time)
	if errors.Is(err, errNotOffered) {
		return nil, r.refuse(time, nil)
	}
	return in, err
}

// timeOf returns that of the newest point for the latest state.
func (r *Reader) timeOf(when When, points []PointName) (int64, error) {
	if when.Time != 0 {
		return r.calendar.logTime(when.Time-r.calendar.offsetOf(when.Time), points), nil
	}
	if when.Before == clusterop.PointFlush {
		flushes := r.flushesOfScope()
		if len(flushes) == 0 {
			return 0, r.noFlush()
		}
		return flushes[0].Time, nil
	}
	for _, p := range slices.Backward(points) {
		if p.Reason == when.Before || when.Before == "" && p.groups > 0 {
			return p.Time, nil
		}
	}
	if when.Before != "" {
		return 0, r.noEvent(when.Before, when.Before)
	}
	return 0, fmt.Errorf("%s %w: it has no restore point yet", r, errNotRestorable)
}

// ErrNoEvent means that an archive has no flush or the like of the kind that was asked for.
var ErrNoEvent = errors.New("ringraft archive status shows the good times")

func (r *Reader) noEvent(reason, what string) error {
	return fmt.Errorf("before-%s %w: %s has no %s; %w", reason, errNotRestorable, r, what, ErrNoEvent)
}

// latest returns the time of the newest state that was archived. If objects are missing, that is not offered: going back is the operator's choice.
func (r *Reader) latest(newestPoint int64) int64 {
	time := newestPoint
	for _, ch := range r.catalog.chains {
		if ch.broken && ch.sole.Time != 0 {
			time = max(time, ch.sole.Time+1)
		}
		time = max(time, ch.sole.Time)
	}
	return time
}

func (r *Reader) instantAt(ctx context.Context, time int64) (*Instant, error) {
	offered, _ := r.catalog.nearest(time)
	if offered != time {
		return nil, errNotOffered
	}
	point, err := r.loadPoint(ctx, r.catalog.pointAt(time))
	if err != nil {
		return nil, err
	}
	in := &Instant{Time: point.Time, reader: r, point: point}
	ch := r.catalog.soleChain(point, time)
	if ch != nil && time > point.Time {
		in.Time = max(min(time, ch.sole.Time), point.Time+1)
		in.targets = []target{ch.targetAt(in.Time)}
		return in, nil
	}
	unlisted := func(m Mark) bool { return r.catalog.chainOf(m) == nil }
	if slices.ContainsFunc(point.Marks, unlisted) { // if one group was ahead, the others need much older bases
		if err := r.listAll(ctx); err != nil {
			return nil, err
		}
	}
	for _, m := range point.Marks {
		if unlisted(m) {
			return nil, &DamageError{fmt.Sprintf("the part of %s with entry %d", m.logFolder(), m.Index), fs.ErrNotExist}
		}
		in.targets = append(in.targets, target{Timeline: m.Timeline, bound: untilIndex(m.Index), digest: m.Digest})
	}
	if point.Reason == clusterop.PointFlush && len(point.Marks) == 1 {
		err = in.advanceToFlush(ctx)
	}
	return in, err
}

// targetAt returns the state at a time when the group was the only one.
func (c *chain) targetAt(time int64) target {
	t := target{Timeline: c.end.Timeline, bound: bound{c.start().Index, time}}
	for _, s := range c.segments {
		if !s.Sole {
			break
		}
		t.index = s.Index
		if s.Time > time {
			break
		}
	}
	return t
}

// chainTo returns the chain that leads to a target, or nil.
func (c *catalog) chainTo(t target) *chain {
	for _, ch := range c.chains {
		if ch.end.Timeline != t.Timeline || !t.includes(ch.start().Index, ch.start().Time) {
			continue
		}
		if ch.end.Index >= t.index || ch.end.Time >= t.time {
			return ch
		}
	}
	return nil
}
