package clustertime

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestUptimeCountsTheSleepOfTheMachine(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		slept := 5 * time.Hour // before the node's start
		u := newUptime(func() time.Duration { return slept })
		for _, step := range []struct{ asleep, awake, want time.Duration }{
			{0, time.Second, time.Second},
			{time.Millisecond, time.Second, 2 * time.Second},
			{time.Hour, time.Second, time.Hour + 3*time.Second},
			{time.Hour - 3*time.Millisecond, time.Second, time.Hour + 4*time.Second},
			{2 * time.Hour, 0, 2*time.Hour + 4*time.Second},
		} {
			time.Sleep(step.awake)
			slept = 5*time.Hour + step.asleep
			u.addSleep()
			if got := u.now(); got != step.want {
				t.Errorf("the uptime is %v, want %v", got, step.want)
			}
		}
	})
}

func TestMachineHasNotSleptLessThanNothing(t *testing.T) {
	t.Parallel()
	if slept := asleep(); slept < -leastSleep {
		t.Errorf("the machine has slept for %v", slept)
	}
}
