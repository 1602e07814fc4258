package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// This file finds out from the names of objects which times can be restored.

// pointReach is how long a point stands for later times, in ms, if another one follows within that time.
const pointReach = int64(time.Minute / time.Millisecond)

// Span is a range of times that can be restored, in ms since the Unix epoch. It includes both.
type Span struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// catalog is a listing of an archive.
type catalog struct {
	chains []*chain    // by group, timeline and index
	listed []PointName // all, the oldest first
	points []PointName // those that can be restored
	spans  []Span

	objects int
	bytes   int64
}

// damage is what a reader has found out about an archive, beyond its names.
type damage struct {
	objects map[string]bool     // that cannot be read
	reaches map[Timeline]uint64 // the highest index that anything names
}

func newDamage() damage { return damage{objects: map[string]bool{}, reaches: map[Timeline]uint64{}} }

func (d damage) noteIndex(t Timeline, index uint64) { d.reaches[t] = max(d.reaches[t], index) }

// noteError reports whether err names a damaged object that was not known yet.
func (d damage) noteError(err error) bool {
	found, ok := errors.AsType[*DamageError](err)
	if !ok || d.objects[found.Object] {
		return false
	}
	d.objects[found.Object] = true
	return true
}

func intact[T interface{ name() string }](objects []T, d damage) []T {
	if len(d.objects) == 0 {
		return objects
	}
	return slices.DeleteFunc(slices.Clone(objects), func(o T) bool { return d.objects[o.name()] })
}

// newCatalog lists what is needed for the times from since on. The points must be listed before, so that all their objects are there.
func (a *Archive) newCatalog(ctx context.Context, points []PointName, since int64, known damage) (*catalog, error) {
	bases, err := collect(list(a.store.List(ctx, basesFolder, ""), parseBase))
	if err != nil {
		return nil, err
	}
	c := &catalog{listed: points}
	for _, bases := range byTimeline(bases) {
		for len(bases) > 1 && bases[1].Time < since {
			bases = bases[1:]
		}
		segments, err := a.segmentsAfter(ctx, bases[0])
		if err != nil {
			return nil, err
		}
		c.addTimeline(bases, segments, known)
	}
	for _, p := range intact(points, known) {
		c.count(p.size)
		if p.groups > 0 && c.groupsAt(p.Time) >= p.groups {
			c.points = append(c.points, p)
		}
	}
	c.spans = c.findSpans()
	return c, nil
}

func (c *catalog) count(size int64) {
	c.objects++
	c.bytes += size
}

func (c *catalog) addTimeline(bases []Base, segments []Segment, known damage) {
	for _, b := range bases {
		c.count(b.size)
		known.noteIndex(b.Timeline, b.Index)
	}
	for _, s := range segments {
		c.count(s.size)
		known.noteIndex(s.Timeline, s.Index)
	}
	last := known.reaches[bases[0].Timeline]
	c.chains = append(c.chains, newChains(intact(bases, known), intact(segments, known), last)...)
}

// groupsAt counts the groups that have their part of a point. A timeline has no points from the time when the next one began.
func (c *catalog) groupsAt(time int64) (n int) {
	var counted uint64
	var superseded Timeline // those of the group that began before it
	for _, ch := range slices.Backward(c.chains) {
		t := ch.end.Timeline
		if t.Group == counted || t.Group == superseded.Group && t.Began < superseded.Began {
			continue
		}
		if t.Began < time {
			superseded = t
		}
		if ch.mayHavePoint(time) {
			counted = t.Group
			n++
		}
	}
	return n
}

// findSpans joins the points, and the times when every entry is one. Nothing before the oldest point is offered: it is pruned next.
func (c *catalog) findSpans() (spans []Span) {
	if len(c.points) == 0 {
		return nil
	}
	var pieces []Span
	for _, p := range c.points {
		pieces = append(pieces, Span{p.Time, p.Time})
	}
	for _, ch := range c.chains {
		from := max(ch.start().Time, c.points[0].Time)
		if from <= ch.sole.Time {
			pieces = append(pieces, Span{from, ch.sole.Time})
		}
	}
	slices.SortFunc(pieces, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	spans = []Span{pieces[0]}
	for _, next := range pieces[1:] {
		last := &spans[len(spans)-1]
		if next.From-last.To > pointReach || c.interrupted(last.To, next.From) {
			spans = append(spans, next)
		} else {
			last.To = max(last.To, next.To)
		}
	}
	return spans
}

// interrupted reports whether a group lacks entries between two times.
func (c *catalog) interrupted(from, to int64) bool {
	for i := 1; i < len(c.chains); i++ {
		end, start := c.chains[i-1].end, c.chains[i].start()
		if end.Group == start.Group && max(end.Time, from) < start.Time && start.Time <= to {
			return true
		}
	}
	return false
}

// nearest returns the closest times that can be restored: at or before a time, and after it. 0 is none.
func (c *catalog) nearest(time int64) (before, after int64) {
	for _, s := range c.spans {
		if s.From > time {
			return before, s.From
		}
		before = min(s.To, time)
	}
	return before, 0
}

// pointAt returns the newest point up to a time that can be restored.
func (c *catalog) pointAt(time int64) PointName {
	i, _ := slices.BinarySearchFunc(c.points, time+1, func(p PointName, t int64) int { return cmp.Compare(p.Time, t) })
	return c.points[i-1]
}

// soleChain returns the chain that has restore points after a point, up to a time, or nil. Timelines overlap after a recovery. The older
// one is right until the newer one began.
func (c *catalog) soleChain(p Point, time int64) (best *chain) {
	for _, ch := range c.chains {
		continues := ch.hasMark(p.Marks[0]) && ch.sole.Index > p.Marks[0].Index
		if ch.start().Time > time || ch.sole.Time <= p.Time && !continues {
			continue
		}
		if best == nil || best.sole.Time < time || ch.end.Began <= time {
			best = ch
		}
	}
	return best
}

// chainOf returns nil if no chain has the mark.
func (c *catalog) chainOf(m Mark) *chain {
	for _, ch := range c.chains {
		if ch.hasMark(m) {
			return ch
		}
	}
	return nil
}
