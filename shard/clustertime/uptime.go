package clustertime

import (
	"sync/atomic"
	"time"
)

// leastSleep is the shortest sleep that counts. Shorter ones cannot be measured.
const leastSleep = 100 * time.Millisecond

// uptime is the time since a node's start. A step of the system clock does not change it. The monotonic clock stops while the machine
// sleeps, so addSleep must be called from time to time.
type uptime struct {
	start  time.Time
	asleep func() time.Duration // how long the machine has slept in total; may be slightly too low
	before time.Duration        // before the start
	slept  atomic.Int64         // ns since then
}

func newUptime(asleep func() time.Duration) *uptime {
	return &uptime{start: time.Now(), asleep: asleep, before: asleep()}
}

func (u *uptime) now() time.Duration { return time.Since(u.start) + time.Duration(u.slept.Load()) }

// addSleep reports whether the machine has slept. Only one goroutine may call it.
func (u *uptime) addSleep() bool {
	slept := u.asleep() - u.before
	if slept < time.Duration(u.slept.Load())+leastSleep {
		return false
	}
	u.slept.Store(int64(slept))
	return true
}

// slewShare: a gradual correction takes so many times its size. Holders of locks allow for 5%.
const slewShare = 50

// course maps uptime to cluster time. It never changes.
type course struct {
	origin     time.Duration // cluster time less uptime, before the correction
	correction time.Duration // is added gradually
	since      time.Duration // the uptime from which on
}

func (c *course) originAt(uptime time.Duration) time.Duration {
	most := max(uptime-c.since, 0) / slewShare
	return c.origin + min(max(c.correction, -most), most)
}
