package clustertime

import (
	"time"

	"golang.org/x/sys/unix"
)

// asleep returns how long the machine has slept since it was switched on. The result can be
// slightly too low, since the two clocks are read one after the other.
func asleep() time.Duration {
	var all, awake unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &all) != nil || unix.ClockGettime(unix.CLOCK_MONOTONIC, &awake) != nil {
		return 0
	}
	return time.Duration(all.Nano() - awake.Nano())
}
