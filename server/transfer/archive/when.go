package archive

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// When is what somebody wants to go back to. The zero value is the latest state.
type When struct {
	Time   int64  // in ms since the Unix epoch
	Before string // instead: the reason of a point, of which the newest is meant
}

// FormatTime returns a time with its zone, in a form that [ParseWhen] takes.
func FormatTime(ms int64, zone *time.Location) string {
	return time.UnixMilli(ms).In(zone).Format("2006-01-02T15:04:05.000Z07:00")
}

// AmbiguousError means that the clocks have shown a time twice, because they were set back.
type AmbiguousError struct {
	Times [2]time.Time // the earlier one first
}

func (e *AmbiguousError) Error() string {
	format := func(at time.Time) string { return FormatTime(at.UnixMilli(), at.Location()) }
	return fmt.Sprintf("that time came twice, because the clocks were set back; write %s or %s", format(e.Times[0]), format(e.Times[1]))
}

// clockLead is how far the nodes' clocks may be ahead.
const clockLead = time.Minute

// ParseWhen reads a time as people type it, or as programs print it. One without a zone is in that of now. A time of day alone is the
// last such time. The error may be an [*AmbiguousError].
func ParseWhen(text string, now time.Time) (When, error) {
	words := strings.Join(strings.Fields(text), " ")
	lower := strings.ToLower(words)
	reason, before := strings.CutPrefix(strings.ReplaceAll(lower, " ", "-"), "before-")
	switch {
	case lower == "latest" || lower == "now":
		return When{}, nil
	case before && slices.Contains(eventReasons(), reason):
		return When{Before: reason}, nil
	}
	times, ok := parseInstant(words, now)
	switch {
	case !ok || len(times) > 0 && times[0].UnixMilli() <= 0:
		return When{}, notATime(words)
	case len(times) == 0:
		return When{}, fmt.Errorf("%.60q never came, because the clocks were set forward; add its zone, such as UTC", text)
	case times[0].After(now.Add(clockLead)):
		zone := times[0].Location()
		return When{}, fmt.Errorf("%s is in the future; it is %s now", FormatTime(times[0].UnixMilli(), zone), FormatTime(now.UnixMilli(), zone))
	case len(times) == 2 && !times[1].After(now):
		return When{}, &AmbiguousError{[2]time.Time(times)}
	}
	return When{Time: times[0].UnixMilli()}, nil
}

var abbreviationPattern = regexp.MustCompile(`:\d\d[.,\d]*(?: [AP]M)? ([A-Z]{2,4}T)\b`)

func notATime(words string) error {
	match := abbreviationPattern.FindStringSubmatch(words)
	if match != nil && match[1] != "GMT" {
		return fmt.Errorf("%.60q is not a time, or %s can mean several zones; write an offset such as -05:00, or a name such as America/Chicago", words, match[1])
	}
	return fmt.Errorf("%.60q is not a time; write 14:02, \"2026-12-28 14:02:30\", 2026-12-28T14:02:00Z, 10m or before-flush", words)
}

// parseInstant returns the times that a text can mean, the earliest first.
func parseInstant(words string, now time.Time) (times []time.Time, ok bool) {
	age, err := ParseAge(strings.TrimPrefix(strings.TrimSuffix(strings.ToLower(words), " ago"), "-"))
	if err == nil {
		return []time.Time{now.Add(-age)}, true
	}
	at, ok := parseUnix(words)
	if ok {
		return []time.Time{at}, true
	}
	words, zone := cutZone(rewritePrinted(words, now), now)
	return parseCalendar(strings.ToUpper(words), now.In(zone))
}

// unixPattern has seconds, with a fraction, or ms, µs or ns.
var unixPattern = regexp.MustCompile(`^@?(\d{10})(?:[.,](\d{1,9})|((?:\d{3}){1,3}))?$`)

func parseUnix(words string) (at time.Time, ok bool) {
	match := unixPattern.FindStringSubmatch(words)
	if match == nil {
		return at, false
	}
	seconds, _ := strconv.ParseInt(match[1], 10, 64) // the pattern has checked both
	nanoseconds, _ := strconv.ParseInt((match[2] + match[3] + "000000000")[:9], 10, 64)
	return time.Unix(seconds, nanoseconds), true
}

var offsetPattern = regexp.MustCompile(`^(.*:\d\d[.,\d]*(?: ?[AaPp][Mm])?) ?([Zz]|[+-]\d\d(?::?\d\d)?)(?: [A-Z]{3,5})?$`)

// cutZone removes an offset or the name of a zone. Abbreviations are ambiguous, so it takes only UTC, GMT and those of now's zone.
func cutZone(words string, now time.Time) (rest string, zone *time.Location) {
	match := offsetPattern.FindStringSubmatch(words)
	for _, layout := range []string{"Z07:00", "Z0700", "Z07"} {
		if match == nil {
			break
		}
		parsed, err := time.Parse(layout, strings.ToUpper(match[2]))
		if err == nil {
			_, offset := parsed.Zone()
			return match[1], time.FixedZone("", offset)
		}
	}
	space := strings.LastIndexByte(words, ' ')
	rest, name := words[:max(space, 0)], words[space+1:]
	for _, months := range []int{0, -3, -6, -9} {
		own, offset := now.AddDate(0, months, 0).Zone()
		if strings.EqualFold(name, own) {
			return rest, time.FixedZone(own, offset)
		}
	}
	switch {
	case strings.EqualFold(name, "UTC") || strings.EqualFold(name, "GMT"):
		return rest, time.UTC
	case strings.Contains(name, "/"):
		named, err := time.LoadLocation(name)
		if err == nil {
			return rest, named
		}
	}
	return words, now.Location()
}

var dayPattern = regexp.MustCompile(`^(TODAY|YESTERDAY|\d{4}[-/]\d\d?[-/]\d\d?)?(?: AT |[ T])?(.*)$`)

// parseCalendar reads a day and a time of day, in upper case. One of them may be missing.
func parseCalendar(words string, now time.Time) (times []time.Time, ok bool) {
	match := dayPattern.FindStringSubmatch(words)
	clock, ok := parseClock(match[2])
	if !ok || match[1]+match[2] == "" {
		return nil, false
	}
	on := func(day time.Time) []time.Time {
		shown := time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), time.UTC)
		return timesShowing(shown, now.Location())
	}
	today := on(now)
	switch day := match[1]; {
	case day == "YESTERDAY", day == "" && len(today) > 0 && today[0].After(now):
		return on(now.AddDate(0, 0, -1)), true
	case day == "TODAY", day == "":
		return today, true
	}
	day, err := time.Parse("2006-1-2", strings.ReplaceAll(match[1], "/", "-"))
	return on(day), err == nil
}

// timesShowing returns when the clocks of a zone show what UTC does at a time. That happens once, twice or never.
func timesShowing(shown time.Time, zone *time.Location) (times []time.Time) {
	for _, near := range []time.Time{shown.Add(-day), shown.Add(day)} {
		_, offset := near.In(zone).Zone()
		at := shown.Add(-time.Duration(offset) * time.Second).In(zone)
		_, actual := at.Zone()
		if actual == offset && !slices.ContainsFunc(times, at.Equal) {
			times = append(times, at)
		}
	}
	return times
}

// parseClock takes "" for midnight.
func parseClock(words string) (clock time.Time, ok bool) {
	words = strings.NewReplacer(" AM", "AM", " PM", "PM").Replace(words)
	for _, layout := range []string{"", "15:04", "15:04:05", "3PM", "3:04PM", "3:04:05PM"} {
		clock, err := time.Parse(layout, words)
		if err == nil {
			return clock, true
		}
	}
	return clock, false
}

var agePattern = regexp.MustCompile(`^(\d+(?:\.\d+)?) ?([a-z]+) ?`)

const (
	day    = 24 * time.Hour
	maxAge = 100 * 365 * day
)

// ParseAge reads a duration such as 90s, 1h30m, 7d or "10 minutes".
func ParseAge(text string) (time.Duration, error) {
	refusal := fmt.Errorf("%.60q is not a duration such as 30m, 12h or 7d", text)
	var total float64
	for rest := strings.ToLower(strings.TrimSpace(text)); ; {
		match := agePattern.FindStringSubmatch(rest)
		if match == nil || unitOf(match[2]) == 0 {
			return 0, refusal
		}
		number, _ := strconv.ParseFloat(match[1], 64) // too large is infinite
		total += number * float64(unitOf(match[2]))
		if total > float64(maxAge) {
			return 0, refusal
		}
		rest = rest[len(match[0]):]
		if rest == "" {
			return time.Duration(total), nil
		}
	}
}

func unitOf(word string) time.Duration {
	switch word {
	case "ms":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return day
	case "w", "week", "weeks":
		return 7 * day
	}
	return 0
}
