// Package processors tells how much of its processors this process uses, and how much of them it could still get.
package processors

import (
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"time"

	"github.com/prometheus/procfs"

	"github.com/ringraft/ringraft/internal/sys/cgroup"
)

// Meter measures the load between two calls. The zero value is ready. One goroutine may use it.
type Meter struct{ last sample }

// sample has counters that only rise.
type sample struct {
	at   time.Time
	used time.Duration // by this process
	idle time.Duration // of all processors of the machine; 0 if the system does not tell
}

// Load returns which share of the process's processors was taken since the last call, by this process or by others: from 0 to 1. The first
// call returns 0.
func (m *Meter) Load() float64 {
	user, system := Time()
	before := m.last
	m.last = sample{at: time.Now(), used: user + system, idle: idleTime()}
	if before.at.IsZero() {
		return 0
	}
	return loadBetween(before, m.last, limit(os.DirFS("/"), runtime.GOMAXPROCS(0)))
}

func loadBetween(before, after sample, processors float64) float64 {
	offered := after.at.Sub(before.at).Seconds() * processors
	if offered <= 0 {
		return 0
	}
	spare := offered - (after.used - before.used).Seconds()
	if before.idle > 0 && after.idle > 0 {
		spare = min(spare, (after.idle - before.idle).Seconds())
	}
	return min(max(1-spare/offered, 0), 1)
}

func idleTime() time.Duration {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	stat, err := proc.Stat()
	if err != nil {
		return 0
	}
	return time.Duration((stat.CPUTotal.Idle + stat.CPUTotal.Iowait) * float64(time.Second))
}

// limit returns how many processors a process with so many threads can use. Go rounds the quota of a container up, to at least two.
func limit(root fs.FS, threads int) (processors float64) {
	processors = float64(threads)
	for _, group := range cgroup.Of(root, "cpu") {
		text := group.Read(root, "cpu.max")
		if group.Version1 {
			text = group.Read(root, "cpu.cfs_quota_us") + " " + group.Read(root, "cpu.cfs_period_us")
		}
		var quota, period float64
		_, err := fmt.Sscan(text, &quota, &period)
		if err == nil && quota > 0 && period > 0 { // "max" and -1 mean no limit
			processors = min(processors, quota/period)
		}
	}
	return processors
}
