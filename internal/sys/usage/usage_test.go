package usage

import (
	"testing"
	"time"
)

// TestPercentilesAreNearTheTruth: at most a quarter above it.
func TestPercentilesAreNearTheTruth(t *testing.T) {
	t.Parallel()
	for micros := int64(0); micros < 1<<36; micros += 1 + micros/3 {
		var c Counts
		c.Add(time.Duration(micros) * time.Microsecond)
		if got := int64(c.Percentile(50)); got < micros || got > micros+micros/4 {
			t.Errorf("%d µs are shown as %d", micros, got)
		}
	}
}

func TestPowersCountEachCallOnce(t *testing.T) {
	t.Parallel()
	var c Counts
	for _, micros := range []int{0, 1, 2, 3, 4, 5, 1000} {
		c.Add(time.Duration(micros) * time.Microsecond)
	}
	if got := c.Powers(); got != [64]int64{0: 2, 1: 1, 2: 2, 3: 1, 10: 1} {
		t.Errorf("%v", got)
	}
	if c.Calls.Load() != 7 || c.Timed() != 7 || c.Took() != 1015*time.Microsecond {
		t.Errorf("%d calls, %d measured, took %v", c.Calls.Load(), c.Timed(), c.Took())
	}
	c.Reset()
	if c.SinceReset().Calls.Load() != 0 || c.SinceReset().Timed() != 0 || c.SinceReset().Took() != 0 {
		t.Error("Reset left something")
	}
}

// TestMeasuredBurstsStandForTheOthers: so they count more than once in the durations, and once in the calls.
func TestMeasuredBurstsStandForTheOthers(t *testing.T) {
	t.Parallel()
	var c Counts
	c.AddBurst(0, time.Now())
	c.AddBurst(3, time.Time{})
	c.AddBurst(2, time.Now())
	if c.Calls.Load() != 5 || c.Timed() != 2*Measured {
		t.Errorf("%d calls, %d measured", c.Calls.Load(), c.Timed())
	}
}
