package archive

import (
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
