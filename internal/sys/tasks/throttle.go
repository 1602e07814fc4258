package tasks

import (
	"context"
	"time"

	"golang.org/x/time/rate"
)

// Throttle waits until n more bytes may pass at a speed, or ctx ends. The limiter may be the zero value. It saves up 10 ms at most,
// which makes up for late timers.
func Throttle(ctx context.Context, limiter *rate.Limiter, n int, perSecond float64) {
	now := time.Now()
	since := now
	if limiter.Burst() == 0 { // a new limiter has saved up, like one that was idle
		since = time.Time{}
	}
	limiter.SetLimitAt(since, rate.Limit(perSecond))
	limiter.SetBurstAt(since, max(throttleStep, int(perSecond/100)))
	var wait time.Duration
	for ; n > 0; n -= throttleStep {
		wait = limiter.ReserveN(now, min(n, throttleStep)).DelayFrom(now)
	}
	if wait >= time.Millisecond { // a later call makes up for a shorter one
		Pause(ctx, wait)
	}
}

// throttleStep is the least burst. A limiter refuses more than its burst at once.
const throttleStep = 64 << 10
