package stats

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRatesFollowTheLastSamples(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Counters
		var commands int64
		for _, want := range []Rates{{10, 200, 4000}, {}} {
			for range window {
				time.Sleep(time.Second / 2)
				commands += int64(want.Commands / 2)
				c.Input.Add(int64(want.Input / 2))
				c.Output.Add(int64(want.Output / 2))
				c.Sample(commands)
			}
			if got := c.Rates(); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
	})
}
