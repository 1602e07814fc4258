package shard

import (
	"testing"
	"time"
	"unsafe"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
)

// TestClockGoesOnWhileTheMachineSleeps: the monotonic time does not, and neither small
// differences nor an answer of before move the clock back.
func TestClockGoesOnWhileTheMachineSleeps(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		slept := 5 * time.Hour // before the node's start
		c := newClock(func() time.Duration { return slept })
		start := time.Now().UnixMilli()
		for _, step := range []struct{ asleep, awake, want time.Duration }{
			{0, time.Second, time.Second},
			{time.Millisecond, time.Second, 2 * time.Second},
			{time.Hour, time.Second, time.Hour + 3*time.Second},
			{time.Hour - 3*time.Millisecond, time.Second, time.Hour + 4*time.Second},
			{2 * time.Hour, 0, 2*time.Hour + 4*time.Second},
		} {
			time.Sleep(step.awake)
			slept = 5*time.Hour + step.asleep
			c.look()
			if got := time.Duration(c.now()-start) * time.Millisecond; got != step.want {
				t.Errorf("the clock went on by %v, want %v", got, step.want)
			}
		}
	})
}

// TestClockIgnoresAStepOfTheSystemClock. A test must not set the system's clock. So it changes the wall time that the node read
// at its start, and keeps the monotonic time. A step of the system's clock after the start has the same effect.
func TestClockIgnoresAStepOfTheSystemClock(t *testing.T) {
	t.Parallel()
	c := newClock(func() time.Duration { return 0 })
	start := c.start
	*(*uint64)(unsafe.Pointer(&c.start)) -= 3600 << 30 // package time keeps the seconds above 30 bits of nanoseconds
	if start.Unix()-c.start.Unix() != 3600 || start.Sub(c.start) != 0 {
		t.Fatal("time.Time has a new layout: change this test")
	}
	if passed, most := c.now()-c.start.UnixMilli(), time.Since(start).Milliseconds(); passed < 0 || passed > most {
		t.Errorf("the clock went on by %d ms within %d ms", passed, most)
	}
}

func TestMachineHasNotSleptLessThanNothing(t *testing.T) {
	t.Parallel()
	if slept := asleep(); slept < -leastSleep {
		t.Errorf("the machine has slept for %v", slept)
	}
}
