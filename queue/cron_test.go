package queue

import (
	"strings"
	"testing"
	"time"

	cron "github.com/netresearch/go-cron"
)

// In 2027, Oslo's clocks go from 02:00 to 03:00 on March 28, and from 03:00 to 02:00 on October 31. Both changes are at 01:00 UTC.
func TestTimesAreThoseOfCrontab(t *testing.T) {
	t.Parallel()
	const oslo, layout = "CRON_TZ=Europe/Oslo ", "2006-01-02T15:04"
	for name, test := range map[string]struct{ expression, times string }{ // in UTC; each time follows from the one before
		"either day":                 {"0 3 13 * FRI", "2027-01-07T00:00 2027-01-08T03:00 2027-01-13T03:00 2027-01-15T03:00"},
		"either day, with a range":   {"0 3 1-31/2 * MON", "2027-01-02T00:00 2027-01-03T03:00 2027-01-04T03:00"},
		"both days after a star":     {"0 3 */2 * MON", "2027-01-01T00:00 2027-01-11T03:00 2027-01-25T03:00"},
		"a star for the weekday":     {"0 3 13 * *", "2027-01-01T00:00 2027-01-13T03:00 2027-02-13T03:00"},
		"a rare day":                 {"0 0 29 2 */7", "2027-01-01T00:00 2032-02-29T00:00 2060-02-29T00:00 2088-02-29T00:00 2128-02-29T00:00"},
		"repeated time":              {oslo + "30 2 * * *", "2027-10-30T00:30 2027-10-31T00:30 2027-11-01T01:30"},
		"repeated times":             {oslo + "0,30 1-3 * * *", "2027-10-30T23:30 2027-10-31T00:00 2027-10-31T00:30 2027-10-31T02:00"},
		"from the repeated hour":     {oslo + "30 2 * * *", "2027-10-31T01:10 2027-11-01T01:30"},
		"skipped time":               {oslo + "30 2 * * *", "2027-03-27T01:30 2027-03-28T01:00 2027-03-29T00:30"},
		"after the skipped hour":     {oslo + "30 3 * * *", "2027-03-27T02:30 2027-03-28T01:30 2027-03-29T01:30"},
		"star in a repeated hour":    {oslo + "30 * * * *", "2027-10-31T00:00 2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30"},
		"minutes of a repeated hour": {oslo + "*/30 2 * * *", "2027-10-31T00:00 2027-10-31T00:30 2027-10-31T01:00 2027-10-31T01:30 2027-11-01T01:00"},
		"minutes of a skipped hour":  {oslo + "*/30 2 * * *", "2027-03-27T01:30 2027-03-29T00:00"},
		"hourly":                     {oslo + "@hourly", "2027-10-31T00:00 2027-10-31T01:00 2027-10-31T02:00"},
		"repeated midnight":          {"TZ=America/Havana @daily", "2027-11-06T04:00 2027-11-07T04:00 2027-11-08T05:00"},
		"skipped midnight":           {"TZ=America/Havana @daily", "2027-03-13T05:00 2027-03-14T05:00 2027-03-15T04:00"},
		"half an hour back":          {"TZ=Australia/Lord_Howe 45 1 * * *", "2027-04-02T14:45 2027-04-03T14:45 2027-04-04T15:15"},
		"interval":                   {oslo + "@every 40m", "2027-10-31T00:30 2027-10-31T01:10 2027-10-31T01:50"},
	} {
		times := strings.Fields(test.times)
		for i, want := range times[1:] {
			from, err := time.Parse(layout, times[i])
			if err != nil {
				t.Fatal(err)
			}
			if got, err := after(test.expression, from); err != nil || got.Format(layout) != want {
				t.Errorf("%s: %q after %s is %s, %v; want %s", name, test.expression, times[i], got.Format(layout), err, want)
			}
		}
	}
}

// TestStoredExpressionsKeepRunning: release 1.0.0 stored whatever the library's standard parser accepts.
func TestStoredExpressionsKeepRunning(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, zone := range []string{"", "TZ=UTC ", "TZ=Local ", `CRON_TZ="Asia/Kolkata"  `} {
		for _, expression := range []string{
			"0 3 ? * ?", "? ? * * *", "0 22-2 * NOV-FEB FRI-MON", "0 0 * * 7", "0 0 * * 1/2", "5/15 4 * jan sun", "0\t3  * * * ", "0,,5 3 * * *",
			"@yearly", "@annually", "@monthly", "@weekly", "@midnight", "@every 1h30m", "@every_aligned 7m",
		} {
			stored, err := cron.ParseStandard(zone + expression)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := after(zone+expression, now); err != nil || !got.Equal(stored.Next(now)) {
				t.Errorf("%q: %v, %v; want %v", zone+expression, got, err, stored.Next(now))
			}
		}
	}
}
