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

// ParseWhen reads a time as people type it. One without a zone is in that of now. A time of day alone is the last such time.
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
	at, ok := parseInstant(words, now)
	switch {
	case !ok || at.UnixMilli() <= 0:
		return When{}, fmt.Errorf("%.60q is not a time; write 14:02, \"2026-12-28 14:02:30\", 2026-12-28T14:02:00Z, 10m or before-flush", text)
	case at.After(now.Add(time.Minute)): // the nodes' clocks may be ahead
		return When{}, fmt.Errorf("%s is in the future; it is %s now", FormatTime(at.UnixMilli(), at.Location()), FormatTime(now.UnixMilli(), at.Location()))
	}
	return When{Time: at.UnixMilli()}, nil
}

func parseInstant(words string, now time.Time) (at time.Time, ok bool) {
	age, err := ParseAge(strings.TrimPrefix(strings.TrimSuffix(strings.ToLower(words), " ago"), "-"))
	if err == nil {
		return now.Add(-age), true
	}
	unix, err := strconv.ParseInt(words, 10, 64)
	switch {
	case err == nil && len(words) == len("1700000000"):
		return time.Unix(unix, 0), true
	case err == nil && len(words) == len("1700000000000"):
		return time.UnixMilli(unix), true
	}
	words, zone := cutZone(words, now)
	return parseCalendar(strings.ToUpper(words), now.In(zone))
}

var offsetPattern = regexp.MustCompile(`^(.*:\d\d[.,\d]*) ?([Zz]|[+-]\d\d(?::?\d\d)?)(?: [A-Z]{3,5})?$`)

// cutZone removes an offset or the name of a zone. Abbreviations are ambiguous, so it takes only UTC, GMT and that of now.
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
	own, offset := now.Zone()
	switch {
	case strings.EqualFold(name, "UTC") || strings.EqualFold(name, "GMT"):
		return rest, time.UTC
	case strings.EqualFold(name, own):
		return rest, time.FixedZone(own, offset)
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
func parseCalendar(words string, now time.Time) (at time.Time, ok bool) {
	match := dayPattern.FindStringSubmatch(words)
	clock, ok := parseClock(match[2])
	if !ok || match[1]+match[2] == "" {
		return at, false
	}
	on := func(day time.Time) time.Time {
		return time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), now.Location())
	}
	switch day := match[1]; {
	case day == "YESTERDAY", day == "" && on(now).After(now):
		return on(now.AddDate(0, 0, -1)), true
	case day == "TODAY", day == "":
		return on(now), true
	}
	day, err := time.Parse("2006-1-2", strings.ReplaceAll(match[1], "/", "-"))
	return on(day), err == nil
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
