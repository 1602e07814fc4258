package archive

import (
	"errors"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestTimesAsPeopleTypeThem(t *testing.T) {
	now := time.Date(2026, 12, 28, 15, 0, 0, 0, must(time.LoadLocation("Europe/Berlin")))
	for want, texts := range map[string][]string{
		"2026-12-28T13:02:00.000Z": {
			"14:02", " 14:02:00 ", "2:02pm", "2:02 PM", "today 14:02", "2026-12-28 14:02", "2026/12/28  14:02", "2026-12-28t14:02", "14:02 CET",
			"2026-12-28T13:02:00Z", "2026-12-28T14:02:00+01:00", "2026-12-28 14:02:00 +0100 CET", "13:02 utc", "13:02Z", "08:02-05",
			"8:02 America/New_York", "58m", "-58m", "58 minutes ago", "0h58m", "1798462920", "1798462920000",
		},
		"2026-12-28T13:02:03.450Z": {"14:02:03.45", "2026-12-28T13:02:03.450Z"},
		"2026-12-27T22:30:00.000Z": {"23:30", "Yesterday at 23:30", "15.5h"},
		"2026-12-26T14:00:00.000Z": {"2d", "2 days ago"},
		"2026-06-30T22:00:00.000Z": {"2026-07-01"},
	} {
		for _, text := range texts {
			when, err := ParseWhen(text, now)
			if got := FormatTime(when.Time, time.UTC); got != want {
				t.Errorf("%q: got %s, %v; want %s", text, got, err, want)
			}
		}
	}
	for _, text := range []string{"", "10", "t", "utc", "25:00", "14:02 EST", "2026-02-30", "12/11/2026", "2026-12-29", "today 16:00", "9999999w", "before-lunch", "1 month"} {
		if when, err := ParseWhen(text, now); err == nil {
			t.Errorf("%q: got %+v, want an error", text, when)
		}
	}
	if when := must(ParseWhen("Before flush", now)); when != (When{Before: "flush"}) {
		t.Errorf("got %+v, want the time before a flush", when)
	}
}

func TestTimesAsProgramsPrintThem(t *testing.T) {
	now := time.Date(2026, 12, 28, 15, 0, 0, 0, must(time.LoadLocation("Europe/Berlin")))
	for want, texts := range map[string][]string{
		"2026-12-28T13:02:30.000Z": {
			"Mon Dec 28 14:02:30 CET 2026", "Mon Dec 28 13:02:30 UTC 2026", "Mon Dec 28 02:02:30 PM CET 2026", "Mon 28 Dec 2026 01:02:30 PM UTC",
			"Mon 28 Dec 13:02:30 GMT 2026", "Mon Dec 28 16:02:30 +03 2026", "Mon Dec 28 08:02:30 AM EST 2026", "Mon, 28 Dec 2026 18:32:30 +0530",
			"Mon, 28 Dec 2026 13:02:30 GMT", "2026-12-28 14:02:30+01:00", "@1798462950", "December 28, 2026 14:02:30",
			"Dec 28 14:02:30", "dec 28 14:02:30", "Mon 2026-12-28 14:02:30 CET", "2026-12-28T14:02:30+0100",
		},
		"2026-12-28T13:02:30.123Z": {
			"28 Dec 2026 14:02:30.123", "1:M 28 Dec 2026 14:02:30.123", "28 Dec 14:02:30.123", "Dec 28 14:02:30.123456",
			"1798462950.123456", "1798462950123456", "2026-12-28T14:02:30,123456789+01:00", "28 Dec 2026 13:02:30.123 UTC",
		},
		"2026-07-01T10:00:00.000Z": {"Wed Jul  1 12:00:00 CEST 2026", "Jul 01 12:00:00", "2026-07-01 12:00 CEST"},
		"2025-12-31T22:59:00.000Z": {"Dec 31 23:59:00"},
	} {
		for _, text := range texts {
			when, err := ParseWhen(text, now)
			if got := FormatTime(when.Time, time.UTC); got != want {
				t.Errorf("%q: got %s, %v; want %s", text, got, err, want)
			}
		}
	}
	for text, want := range map[string]string{
		"Mon Dec 28 07:02:30 CST 2026": "CST can mean several zones",
		"Dec 28 16:00:00":              "is in the future",
		"Feb 30 10:00:00":              "is not a time",
		"Dec 14:02":                    "is not a time",
		"Mon 14:02":                    "is not a time",
		"Dec 28 14:02:30 host redis":   "is not a time",
		"Mar 29 02:30:00":              "never came",
	} {
		if when, err := ParseWhen(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %+v, %v; want %q", text, when, err, want)
		}
	}
}

func TestAnHourThatCameTwiceIsAmbiguous(t *testing.T) {
	berlin := must(time.LoadLocation("Europe/Berlin"))
	first := time.Date(2026, 10, 25, 0, 30, 0, 0, time.UTC).In(berlin)
	for _, text := range []string{"02:30", "2026-10-25 02:30", "Oct 25 02:30:00", "25 Oct 2026 02:30:00.000", "2:30 Europe/Berlin"} {
		_, err := ParseWhen(text, first.Add(3*time.Hour))
		twice, _ := errors.AsType[*AmbiguousError](err)
		if twice == nil || !twice.Times[0].Equal(first) || !twice.Times[1].Equal(first.Add(time.Hour)) {
			t.Errorf("%q: got %v, want both times", text, err)
		}
		if when, err := ParseWhen(text, first.Add(40*time.Minute)); when.Time != first.UnixMilli() {
			t.Errorf("%q before its second time: got %+v, %v; want the first", text, when, err)
		}
	}
	for text, want := range map[string]time.Time{"02:30 CEST": first, "02:30 CET": first.Add(time.Hour), "03:30": first.Add(2 * time.Hour)} {
		if when, err := ParseWhen(text, first.Add(3*time.Hour)); when.Time != want.UnixMilli() {
			t.Errorf("%q: got %+v, %v; want %v", text, when, err, want)
		}
	}
}
