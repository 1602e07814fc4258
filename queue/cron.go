package queue

import (
	"strings"
	"time"
	_ "time/tzdata" // every worker computes the times of schedules, also one in an image without zone files

	cron "github.com/netresearch/go-cron"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

const (
	// asCrontab is the dialect of Vixie cron: either day field is enough, unless one begins with a star. The library leaves out times that
	// the clocks skip. nextFixed handles those.
	asCrontab = cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.DowOrDom | cron.StepWildcard | cron.DSTSkip
	// searchYears is the longest gap of any expression: February 29 can take 40 years to fall on the same weekday again.
	searchYears = 40
)

// after returns the first time of a cron expression after t.
func after(expression string, t time.Time) (time.Time, error) {
	if len(expression) > collection.MaxJobText {
		return t, op.Invalid("schedule", "has %d bytes; the limit is %d", len(expression), collection.MaxJobText)
	}
	schedule, err := cron.MustNewParser(asCrontab).WithMaxSearchYears(searchYears).Parse(expression)
	if err != nil {
		return t, op.Invalid("schedule", "%v", err)
	}
	var next time.Time
	if spec, ok := schedule.(*cron.SpecSchedule); ok && spec.Location != time.Local && hasFixedTime(expression) { // Local: it names no zone
		next = nextFixed(*spec, t)
	} else {
		next = schedule.Next(t.UTC())
	}
	if next.IsZero() {
		return t, op.Invalid("schedule", "%q has no time in the next years", expression)
	}
	return next.UTC(), nil
}

// hasFixedTime reports whether neither the minute nor the hour of a valid expression begins with a star. Other expressions mean "every so
// often", and simply follow the clock when it changes.
func hasFixedTime(expression string) bool {
	fields := strings.Fields(expression)
	if len(fields) < 5 {
		return fields[len(fields)-1] != "@hourly"
	}
	minute, hour := fields[len(fields)-5], fields[len(fields)-4]
	return !strings.ContainsAny(minute[:1]+hour[:1], "*?")
}

// nextFixed returns the first instant after t at which the clock of the schedule's zone reaches one of its times for the first time.
func nextFixed(spec cron.SpecSchedule, t time.Time) time.Time {
	zone := spec.Location
	spec.Location = time.UTC // so it yields what the clock shows
	for shown := spec.Next(t.UTC().Add(offset(t, zone))); !shown.IsZero(); shown = spec.Next(shown) {
		if at := firstReached(shown, zone); at.After(t) {
			return at
		}
	}
	return time.Time{}
}

// firstReached returns when the clock of a zone first shows a time, or jumps over it. shown has that time as if it were UTC.
func firstReached(shown time.Time, zone *time.Location) time.Time {
	before := offset(shown.AddDate(0, 0, -1), zone)
	at := shown.Add(-before)
	now := offset(at, zone)
	if now == before {
		return at
	}
	changed, _ := at.In(zone).ZoneBounds()
	if at = shown.Add(-now); at.Before(changed) {
		return changed
	}
	return at
}

func offset(t time.Time, zone *time.Location) time.Duration {
	_, seconds := t.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}
