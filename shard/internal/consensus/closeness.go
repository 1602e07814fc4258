package consensus

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A follower is close behind in bytes if it lacks less than about closeSteps × closeStep.
const (
	closeStep  = 2 << 20
	closeSteps = 8
)

// closeness finds the index from which the log has that many bytes. The state machine's goroutine calls note, and any may read from.
type closeness struct {
	from atomic.Uint64

	bytes int                // since the newest step
	steps [closeSteps]uint64 // the indexes at which the last steps ended
	next  int                // the oldest of them
}

// note counts entries that are being applied.
func (c *closeness) note(logs []*raft.Log) {
	for _, entry := range logs {
		for c.bytes += len(entry.Data); c.bytes >= closeStep; c.bytes -= closeStep {
			c.from.Store(c.steps[c.next])
			c.steps[c.next] = entry.Index
			c.next = (c.next + 1) % closeSteps
		}
	}
}

// CloseFrom returns the index that another replica needs to be close behind this one in bytes.
func (r *Replica) CloseFrom() uint64 { return r.closeness.from.Load() }
