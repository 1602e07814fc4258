package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
)

// This file finds the flush that before-flush means, and the state before it. That is the last flush that has removed keys of a scope.
// If the archive leaves a doubt, the error names the times to choose from.

const (
	// mostReplays is how many flushes are replayed in the search for one that had keys of the scope.
	mostReplays = 4
	// rivalAge is how much earlier a flush of other databases may be to be meant as well, in ms.
	rivalAge = 24 * 60 * 60 * 1000
)

// Scope has the keys that a reader is asked about. The zero value has all.
type Scope struct {
	Databases database.Set // empty: all
	Prefix    []byte       // of the names within a database
	Exact     bool         // Prefix is a whole name
}

func (s Scope) hasName(name []byte) bool {
	return bytes.HasPrefix(name, s.Prefix) && (!s.Exact || len(name) == len(s.Prefix))
}

// isWhole reports whether the scope has all keys of its databases.
func (s Scope) isWhole() bool { return len(s.Prefix) == 0 && !s.Exact }

func (s Scope) hasDatabase(db int) bool { return s.Databases.IsEmpty() || s.Databases.Has(db) }

// flushesOfScope returns those that may have removed keys of the scope, the newest first.
func (r *Reader) flushesOfScope() (found []*Flush) {
	for _, f := range slices.Backward(r.flushes) {
		if slices.ContainsFunc(f.Emptied(), r.Scope.hasDatabase) {
			found = append(found, f)
		}
	}
	return found
}

func (r *Reader) noFlush() error {
	what := clusterop.PointFlush
	if db, single := r.Scope.Databases.Single(); single {
		what += fmt.Sprint(" of database ", db)
	}
	if !r.Scope.isWhole() {
		what += " with such keys"
	}
	return r.noEvent(clusterop.PointFlush, what)
}

// chooseFlush needs a catalog for the time of the newest flush of the scope.
func (r *Reader) chooseFlush(ctx context.Context) (*Instant, error) {
	candidates, replays := r.flushesOfScope(), 0
	for i, f := range candidates {
		if i == 1 {
			if err := r.listAll(ctx); err != nil {
				return nil, err
			}
		}
		if err := r.findDatabases(ctx, f); err != nil {
			return nil, err
		}
		isLast := i == len(candidates)-1
		switch {
		case !slices.ContainsFunc(f.Emptied(), r.Scope.hasDatabase):
			continue
		case f.Databases.IsEmpty() && !r.Scope.Databases.IsEmpty() && !isLast:
			return nil, r.doubt("the archive does not tell the database of the last flush", f, candidates[i+1])
		case replays == mostReplays:
			return nil, r.doubt("the last flushes have removed no such key", f)
		}
		in, err := r.beforeFlush(ctx, f)
		if err != nil {
			return nil, err
		}
		namesTell := f.Keys != nil && !f.KeyByKey && r.Scope.isWhole()
		hit := namesTell || isLast
		if !hit {
			replays++
			hit, err = in.hasFlushedKey(ctx, f)
		}
		if err != nil {
			return nil, err
		}
		if hit {
			return in, r.checkRivals(f, candidates[i+1:])
		}
	}
	return nil, r.noFlush()
}

// checkRivals returns an error if before-flush could as well mean another flush.
func (r *Reader) checkRivals(f *Flush, earlier []*Flush) error {
	endsLater := func(ch *chain) bool { return ch.broken && ch.end.Time >= f.Time }
	if r.catalog.interrupted(f.Time, math.MaxInt64) || slices.ContainsFunc(r.catalog.chains, endsLater) {
		return r.doubt("a gap in the archive may hide a later flush", f)
	}
	if _, single := r.Scope.Databases.Single(); single || f.Databases.IsEmpty() {
		return nil
	}
	isSpared := func(db int) bool { return !f.Databases.Has(db) }
	for _, other := range earlier {
		if other.Time > f.Time-rivalAge && !other.Databases.IsEmpty() && slices.ContainsFunc(other.Emptied(), isSpared) {
			return r.doubt("the last flushes were of different databases", f, other)
		}
	}
	return nil
}

func (r *Reader) doubt(why string, flushes ...*Flush) error {
	var choices []string
	for _, f := range flushes {
		choices = append(choices, fmt.Sprintf("%s (%s)", r.format(f.Time), f))
	}
	return fmt.Errorf("before-flush %w: %s; give the time %s", errNotRestorable, why, strings.Join(choices, " or "))
}

// findDatabases reads them from the log if only the point of a flush is known. They stay unknown if its keys were deleted one by one.
func (r *Reader) findDatabases(ctx context.Context, f *Flush) error {
	i := slices.IndexFunc(r.catalog.points, func(p PointName) bool { return p.Time == f.Time && p.Reason == clusterop.PointFlush })
	if !f.Databases.IsEmpty() || i < 0 {
		return nil
	}
	p, err := r.loadPoint(ctx, r.catalog.points[i])
	for _, m := range p.Marks {
		if err == nil && f.Databases.IsEmpty() {
			var n flushNote
			n, err = r.flushBehind(ctx, m, p.Time)
			f.Databases = databasesOf(n.Flush)
		}
	}
	return err
}

// flushBehind returns the flush for which a point was marked. Its index is 0 if the log has none.
func (r *Reader) flushBehind(ctx context.Context, m Mark, time int64) (flushNote, error) {
	ch, end := r.catalog.chainOf(m), time+flushDelay
	if ch == nil {
		return flushNote{}, nil
	}
	next := slices.IndexFunc(r.catalog.listed, func(p PointName) bool { return p.Time > time && p.Reason == clusterop.PointFlush })
	if next >= 0 {
		end = min(end, r.catalog.listed[next].Time-1)
	}
	var first flushNote
	err := r.eachEntry(ctx, ch.between(m.Index, untilTime(end)), func(e logEntry) error {
		head, _ := opcodec.DecodeEntry(e.command) // a replay reports the error
		if first.Index != 0 || e.index <= m.Index || head.Time > end {
			return nil
		}
		if found := FlushesIn(e.index, e.command); len(found) > 0 {
			first = flushNote{Timeline: m.Timeline, Flush: found[0], time: head.Time}
		}
		return nil
	})
	return first, err
}

// eachEntry ends at the first error of visit.
func (r *Reader) eachEntry(ctx context.Context, segments []Segment, visit func(logEntry) error) error {
	for segment, err := range r.packedSegments(ctx, segments) {
		if err != nil {
			return err
		}
		if _, err := segment.each(visit); err != nil {
			return err
		}
	}
	return nil
}

// advanceToFlush moves the only target from the point of a flush to just before the flush. So an undo loses no write in between.
func (in *Instant) advanceToFlush(ctx context.Context) error {
	r := in.reader
	n, err := r.flushBehind(ctx, in.point.Marks[0], in.Time)
	if err != nil || !r.catalog.isSole(n) {
		return err
	}
	in.targets[0], err = r.targetBefore(ctx, n)
	return err
}

// chainBefore returns the chain that has a flush and the state before it, or nil.
func (c *catalog) chainBefore(n flushNote) *chain {
	ch := c.chainOf(Mark{Timeline: n.Timeline, Index: n.Index})
	if ch == nil || ch.start().Index == n.Index {
		return nil
	}
	return ch
}

func (c *catalog) isSole(n flushNote) bool {
	ch := c.chainBefore(n)
	return ch != nil && n.Index <= ch.sole.Index
}

// targetBefore returns the state of a group with all commands before its flush.
func (r *Reader) targetBefore(ctx context.Context, n flushNote) (target, error) {
	t := target{Timeline: n.Timeline, bound: untilIndex(n.Index - 1)}
	ch := r.catalog.chainBefore(n)
	if ch == nil {
		return t, r.refuse(n.time, fmt.Errorf("%s lacks the entries up to %d", n.logFolder(), n.Index))
	}
	err := r.eachEntry(ctx, ch.between(n.Index-1, untilIndex(n.Index)), func(e logEntry) error {
		if e.index != n.Index {
			return nil
		}
		var earlier op.EntryBuilder
		head := eachCommand(e.command, func(c op.Command) bool {
			if f, ok := flushOf(c.Op); ok && databasesOf(f) == databasesOf(n.Flush) {
				return false
			}
			earlier.Add(op.AppendCommand(nil, c))
			return true
		})
		t.extra = earlier.Build(head.Time, head.Touches)
		return nil
	})
	return t, err
}

// beforeFlush returns the state before a flush. With several groups, only the point of the flush is one instant.
func (r *Reader) beforeFlush(ctx context.Context, f *Flush) (in *Instant, err error) {
	switch {
	case len(f.notes) == 0:
		in, err = r.offeredInstant(ctx, f.Time)
	case r.catalog.isSole(f.notes[0]):
		in, err = r.beforeNotes(ctx, f)
	default:
		in, err = r.atPointOf(ctx, f)
	}
	if err != nil {
		return nil, err
	}
	in.Flush = new(*f)
	in.Flush.Time = r.calendar.wallTime(f.Time)
	return in, nil
}

func (r *Reader) atPointOf(ctx context.Context, f *Flush) (*Instant, error) {
	previous := cmp.Or(f.previous, new(Flush))
	for _, name := range slices.Backward(r.catalog.points) {
		if name.Reason != clusterop.PointFlush || name.Time > f.Time+noteSkew || name.Time <= max(previous.Time, f.Time-flushDelay) {
			continue
		}
		p, err := r.loadPoint(ctx, name)
		if err != nil && !isDamage(err) {
			return nil, err
		}
		isOfPrevious := len(previous.notes) > 0 && p.precedes(previous) // its clock was ahead, and f may have no point
		if err == nil && p.precedes(f) && !isOfPrevious {
			return r.offeredInstant(ctx, p.Time)
		}
	}
	if err := r.listAll(ctx); err != nil { // the points of a long outage may be lost
		return nil, err
	}
	return r.beforeNotes(ctx, f)
}

func (p Point) precedes(f *Flush) bool {
	for _, n := range f.notes {
		if !slices.ContainsFunc(p.Marks, func(m Mark) bool { return m.Timeline == n.Timeline && m.Index < n.Index }) {
			return false
		}
	}
	return true
}

// beforeNotes takes each group from just before its own part of the flush. A group without one is taken at the time of the flush.
func (r *Reader) beforeNotes(ctx context.Context, f *Flush) (*Instant, error) {
	c := r.catalog
	if len(c.points) == 0 {
		return nil, r.refuse(f.Time, nil)
	}
	point, err := r.loadPoint(ctx, c.pointAt(max(f.Time, c.points[0].Time)))
	if err != nil {
		return nil, err
	}
	in := &Instant{Time: f.Time, reader: r, point: point}
	has := func(group uint64) bool {
		return slices.ContainsFunc(in.targets, func(t target) bool { return t.Group == group })
	}
	for _, n := range f.notes {
		if has(n.Group) {
			continue
		}
		t, err := r.targetBefore(ctx, n)
		if err != nil {
			return nil, err
		}
		in.targets = append(in.targets, t)
	}
	for _, ch := range slices.Backward(c.chains) {
		if !c.isSole(f.notes[0]) && !has(ch.end.Group) && ch.start().Time <= f.Time && ch.end.Began <= f.Time {
			in.targets = append(in.targets, target{Timeline: ch.end.Timeline, bound: bound{ch.end.Index, f.Time}})
		}
	}
	for _, m := range point.Marks {
		if !has(m.Group) && point.Time <= f.Time {
			return nil, r.refuse(f.Time, fmt.Errorf("%s lacks group %d", basesFolder, m.Group))
		}
	}
	slices.SortFunc(in.targets, func(a, b target) int { return cmp.Compare(a.Group, b.Group) })
	in.PerGroup = len(in.targets) > 1
	return in, nil
}

var errFoundKey = errors.New("the key is found")

// hasFlushedKey replays the state before a flush, and looks for a key of the scope that the flush removes.
func (in *Instant) hasFlushedKey(ctx context.Context, f *Flush) (bool, error) {
	scope := in.reader.Scope
	emptied := f.Emptied()
	var then placement.Configuration
	encoded, err := in.Configuration(ctx)
	if err == nil {
		err = op.DecodeDetail(encoded, &then)
	}
	if err != nil {
		return false, err
	}
	matcher := rulematch.New(then.Rules)
	isRemoved := func(key []byte) bool {
		db, name := database.Split(key)
		_, isEmptied := slices.BinarySearch(emptied, db)
		if op.KindOf(key) != op.ValueKind || !isEmptied || !scope.hasDatabase(db) || !scope.hasName(name) {
			return false
		}
		i := matcher.Match(key)
		return i == rulematch.None || !then.Rules[i].NoFlush
	}
	err = in.Select(ctx, isRemoved, func(uint16, []op.Adopted) error { return errFoundKey })
	if errors.Is(err, errFoundKey) {
		return true, nil
	}
	return false, err
}
