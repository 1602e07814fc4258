//go:build linux || darwin

package clustertime

import (
	"time"

	"golang.org/x/sys/unix"
)

// asleep returns how long the machine has slept since it was switched on. The result can be
// slightly too low, since the two clocks are read one after the other.
func asleep() time.Duration {
	var all, awake unix.Timespec
	if unix.ClockGettime(clockWithSleep, &all) != nil || unix.ClockGettime(clockWithoutSleep, &awake) != nil {
		return 0
	}
	return time.Duration(all.Nano() - awake.Nano())
}
