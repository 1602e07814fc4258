package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/transfer/headroom"
)

// Reader reads past states from an archive. It avoids the damaged objects that it has met. One goroutine uses it at a time.
type Reader struct {
	*Archive
	// Zone is that of the times in errors.
	Zone *time.Location
	// Progress gets the bytes that are about to be read, and those that were. Both add up.
	Progress func(planned, read int64)
	// Guard bounds the memory of replays. It may be nil.
	Guard *headroom.Guard
	// StringBytes is how much [Reader.History] reads of a long string. 0 is all.
	StringBytes int
	// Scope decides which flush before-flush means.
	Scope Scope

	damage   damage
	catalog  *catalog
	calendar calendar
	flushes  []*Flush // see joinFlushes
}

// NewReader returns a reader without progress reports.
func NewReader(a *Archive) *Reader {
	return &Reader{Archive: a, Zone: time.Local, Progress: func(int64, int64) {}, damage: newDamage(), calendar: newCalendar(eras{{}}, nil)}
}

// Use switches to another archive. Instants of the previous one are no longer valid.
func (r *Reader) Use(a *Archive) {
	r.Archive = a
	r.damage = newDamage()
	r.catalog = nil
	r.calendar = newCalendar(eras{{}}, nil)
	r.flushes = nil
}

// WallOffset returns the newest one of the cluster, see [Offsets]. It is known after [Reader.Choose].
func (r *Reader) WallOffset() int64 { return r.calendar.newest().Wall }

func (r *Reader) format(ms int64) string { return FormatTime(r.calendar.wallTime(ms), r.Zone) }

// listPoints also lists the eras and the flushes, and reads the newest point. Only that tells if the last segments of a log are missing.
func (r *Reader) listPoints(ctx context.Context) ([]PointName, error) {
	points, err := collect(r.points(ctx))
	if err != nil || len(points) == 0 {
		return nil, err
	}
	eras, err := r.listEras(ctx)
	if err != nil {
		return nil, err
	}
	r.calendar = newCalendar(eras, points)
	notes, err := r.flushNotes(ctx, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	r.flushes = joinFlushes(notes, points)
	_, err = r.loadPoint(ctx, points[len(points)-1])
	if err != nil && !isDamage(err) {
		return nil, err
	}
	return points, nil
}

func (r *Reader) loadPoint(ctx context.Context, name PointName) (Point, error) {
	p, err := r.readPoint(ctx, name)
	if err != nil {
		return p, err
	}
	for _, m := range p.Marks {
		r.damage.noteIndex(m.Timeline, m.Index)
	}
	return p, nil
}

// listAll lists the whole archive. That takes one request for a thousand objects.
func (r *Reader) listAll(ctx context.Context) error {
	points, err := r.listPoints(ctx)
	if err != nil {
		return err
	}
	r.catalog, err = r.newCatalog(ctx, points, 0, r.damage)
	return err
}

// Status describes an archive, in wall time.
type Status struct {
	Spans    []Span
	Events   []Event  // the oldest first
	Problems []string // about missing objects
	Groups   int      // at the newest point
	Objects  int
	Bytes    int64
}

// Event is a flush, a restore, a replacing import or an undo.
type Event struct {
	Time   int64 // that gives the state before it
	Reason string
	Flush  *Flush // nil for the other kinds
}

// Status needs no key.
func (r *Reader) Status(ctx context.Context) (Status, error) {
	if err := r.listAll(ctx); err != nil {
		return Status{}, err
	}
	c := r.catalog
	s := Status{Spans: r.calendar.wallSpans(c.spans), Problems: r.missing(), Objects: c.objects, Bytes: c.bytes}
	for _, p := range c.listed {
		s.Groups = max(s.Groups, p.groups)
		if p.Reason != clusterop.PointFlush && slices.Contains(eventReasons(), p.Reason) {
			s.Events = append(s.Events, Event{Time: r.calendar.wallTime(p.Time), Reason: p.Reason})
		}
	}
	for _, f := range r.flushes {
		shown := *f
		shown.Time = r.calendar.wallTime(f.Time)
		s.Events = append(s.Events, Event{Time: shown.Time, Reason: clusterop.PointFlush, Flush: &shown})
	}
	slices.SortStableFunc(s.Events, func(a, b Event) int { return cmp.Compare(a.Time, b.Time) })
	return s, nil
}

func eventReasons() []string {
	return []string{clusterop.PointFlush, clusterop.PointRestore, clusterop.PointReplace, clusterop.PointUndo}
}

// missing describes the objects that the catalog lacks.
func (r *Reader) missing() (problems []string) {
	for _, ch := range r.catalog.chains {
		if ch.broken {
			problems = append(problems, fmt.Sprintf("%s lacks the segment with entry %d", ch.end.logFolder(), ch.end.Index+1))
		}
	}
	lacksGroup := func(p PointName) bool { return r.catalog.groupsAt(p.Time) < p.groups }
	i := slices.IndexFunc(r.catalog.listed, lacksGroup)
	if len(problems) == 0 && i >= 0 {
		problems = append(problems, fmt.Sprintf("%s lacks a base for %s", basesFolder, r.format(r.catalog.listed[i].Time)))
	}
	return problems
}

// errNotRestorable means that the archive lacks a time.
var errNotRestorable = errors.New("cannot be restored")

// refuse returns the error for a time, with the nearest good ones. cause is nil if the names of the objects tell it.
func (r *Reader) refuse(time int64, cause error) error {
	before, after := r.catalog.nearest(time)
	if before == time { // an earlier point stands for it now
		before = r.catalog.pointAt(time).Time
	}
	why, advice := "the archive has a gap there", fmt.Sprintf("the nearest good times are %s and %s", r.format(before), r.format(after))
	switch {
	case before == 0 && after == 0:
		why, advice = "the archive has no restore point", "no other time can be restored"
	case before == 0:
		why, advice = "the archive begins later", "the nearest good time is "+r.format(after)
	case after == 0:
		why, advice = "the archive ends earlier", "the nearest good time is "+r.format(before)
	}
	missing := r.missing()
	switch {
	case cause != nil:
		why = cause.Error()
	case len(missing) > 0:
		why += ", and " + missing[0]
	}
	return fmt.Errorf("%s %w: %s; %s", r.format(time), errNotRestorable, why, advice)
}
