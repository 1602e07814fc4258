package pagecache

import (
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// bootTimeTries bounds the attempts to read two clocks without an interruption.
	bootTimeTries = 1000
	// earliestBoot, in ns since the Unix epoch, is in 2020. A machine without a clock begins each boot at the same earlier time.
	earliestBoot = 50 * 365 * 24 * int64(time.Hour)
)

func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}

// bootTime returns the wall time less the uptime, or 0. NTP changes the speed of both clocks alike.
func bootTime() int64 {
	for range bootTimeTries {
		before := readClock(unix.CLOCK_BOOTTIME)
		wall := readClock(unix.CLOCK_REALTIME)
		after := readClock(unix.CLOCK_BOOTTIME)
		boot := wall - (before+after)/2
		if before == 0 || boot < earliestBoot {
			return 0
		}
		if time.Duration(after-before) <= bootTolerance {
			return boot
		}
	}
	return 0
}

// readClock returns ns, or 0 after an error.
func readClock(clock int32) int64 {
	var now unix.Timespec
	_ = unix.ClockGettime(clock, &now)
	return now.Nano()
}
