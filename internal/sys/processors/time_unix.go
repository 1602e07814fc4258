//go:build unix

package processors

import (
	"syscall"
	"time"
)

// Time returns how long this process has used a processor, by itself and in the system.
func Time() (user, system time.Duration) {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0, 0
	}
	return time.Duration(u.Utime.Nano()), time.Duration(u.Stime.Nano())
}
