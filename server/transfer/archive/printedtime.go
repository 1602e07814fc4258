package archive

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file reads the times that programs print, with names of months and weekdays in English:
//
//	Mon Dec 28 14:02:30 CET 2026        date
//	Mon 28 Dec 2026 02:02:30 PM CET     date in some locales
//	Mon, 28 Dec 2026 14:02:30 +0100     date -R
//	Dec 28 14:02:30                     journalctl, syslog
//	Mon 2026-12-28 14:02:30 CET         journalctl -o short-full, systemctl
//	1:M 28 Dec 2026 14:02:30.123        Redis

var (
	redisProcess  = regexp.MustCompile(`^\d+:[MSCX]$`)
	clockWord     = regexp.MustCompile(`(?i)^\d\d?:\d\d|^[ap]m$`)
	dayWord       = regexp.MustCompile(`^\d\d?$`)
	yearWord      = regexp.MustCompile(`^\d{4}$`)
	numericalDate = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
)

// printedTime has the words of such a time.
type printedTime struct {
	named            bool // it has a month or a weekday
	year, month, day int
	date             string // instead
	clock, zone      []string
}

// rewritePrinted returns a printed time as "2026-12-28 14:02:30 +01:00", and any other text as it is. Without a year, it takes the
// last such day.
func rewritePrinted(text string, now time.Time) string {
	var p printedTime
	for word := range strings.FieldsSeq(text) {
		p.add(strings.TrimSuffix(word, ","))
	}
	if !p.named || len(p.clock) == 0 && len(p.zone) > 0 {
		return text
	}
	if p.year == 0 {
		p.year = now.Year() + 1
		for time.Date(p.year, time.Month(p.month), p.day, 0, 0, 0, 0, time.UTC).After(now.Add(2 * day)) { // it may be in another zone
			p.year--
		}
	}
	if p.date == "" {
		p.date = fmt.Sprintf("%d-%d-%d", p.year, p.month, p.day)
	}
	return strings.Join(slices.Concat([]string{p.date}, p.clock, p.zone), " ")
}

func (p *printedTime) add(word string) {
	month, isMonth := parseName(word, "Jan", "January")
	_, isWeekday := parseName(word, "Mon", "Monday")
	number, _ := strconv.Atoi(word) // the patterns below check it
	switch {
	case isMonth && p.month == 0:
		p.named = true
		p.month = int(month.Month())
	case isWeekday:
		p.named = true
	case redisProcess.MatchString(word):
	case clockWord.MatchString(word):
		p.clock = append(p.clock, word)
	case dayWord.MatchString(word) && p.day == 0:
		p.day = number
	case yearWord.MatchString(word) && p.year == 0:
		p.year = number
	case numericalDate.MatchString(word) && p.date == "":
		p.date = word
	default:
		p.zone = append(p.zone, offsetOf(word))
	}
}

func parseName(word string, layouts ...string) (parsed time.Time, ok bool) {
	for _, layout := range layouts {
		parsed, err := time.Parse(layout, word)
		if err == nil {
			return parsed, true
		}
	}
	return parsed, false
}

// offsetOf replaces an abbreviation that has one meaning in the time zone database. That holds only for printed times: people also type
// EST in summer.
func offsetOf(word string) string {
	offsets := map[string]string{
		"WET": "+00", "WEST": "+01", "BST": "+01", "CET": "+01", "CEST": "+02", "EET": "+02", "EEST": "+03", "MSK": "+03", "SAST": "+02",
		"HKT": "+08", "AWST": "+08", "JST": "+09", "KST": "+09", "AEST": "+10", "AEDT": "+11", "NZST": "+12", "NZDT": "+13",
		"EST": "-05", "EDT": "-04", "MST": "-07", "MDT": "-06", "PDT": "-07", "AKST": "-09", "AKDT": "-08", "HST": "-10",
	}
	if offset, known := offsets[word]; known {
		return offset
	}
	return word
}
