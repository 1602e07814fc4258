package clustertime

import "golang.org/x/sys/unix"

// These are mach_continuous_time and mach_absolute_time. Go's monotonic clock is the second.
const (
	clockWithSleep    = unix.CLOCK_MONOTONIC_RAW
	clockWithoutSleep = unix.CLOCK_UPTIME_RAW
)
