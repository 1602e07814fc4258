package stream

import (
	"sync/atomic"
	"time"
)

// Throttle limits a warning to one per minute, so that a client cannot fill the log.
type Throttle struct{ last atomic.Int64 }

// Allow reports whether to log the warning now.
func (s *Throttle) Allow() bool {
	now, last := time.Now().UnixNano(), s.last.Load()
	return (last == 0 || now-last >= int64(time.Minute)) && s.last.CompareAndSwap(last, now)
}
