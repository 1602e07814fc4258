package consensus

import "time"

// A snapshot frees many segments of the shared log at once, and the log needs as many again until the next one. A new segment is first
// filled with zeros, and a reused one is not. So a busy node keeps the freed ones. See docs/decisions/0016-log.md.

const (
	// A log is quiet once its replay cost has grown by less than quietGrowth bytes/s for quietTime.
	quietGrowth = 256 << 10
	quietTime   = 30 * time.Second
)

// spareSegments decides how many of them are worth keeping. Only the host's beat uses it.
type spareSegments struct {
	busy time.Time // when the log last grew fast
}

// useful returns the bytes that the logs write between two snapshots, or 0 if they are quiet. states is the size of all replicas, and
// growth that of the replay cost.
func (s *spareSegments) useful(states, growth int64) int64 {
	if growth >= quietGrowth {
		s.busy = time.Now()
	}
	if time.Since(s.busy) >= quietTime {
		return 0
	}
	return max(states+states/4, nodeLogBytes) // a log also grows during its snapshot
}
