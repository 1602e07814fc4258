package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/tasks"
)

// A snapshot keeps the old version of each record that changes before it is written. Under heavy writes, that is a second copy of the state.
// This file bounds that memory for the whole node. From a quarter of the limit, snapshots are written at full speed. At the limit, entries
// wait for them.

const (
	// preservedPatience is how long a batch of entries waits. So a hanging snapshot does not stop the node.
	preservedPatience = time.Second
	preservedPause    = 2 * time.Millisecond
)

// preserver is a snapshot that tells how many bytes it keeps beside the present state.
type preserver interface{ Preserved() int64 }

// preserved counts these bytes for the snapshots that are being written.
type preserved struct {
	limit   int64    // 0 is none
	writing sync.Map // its keys are preservers
}

// persist writes a snapshot. It calls wait before it writes n bytes, unless memory is short.
func (p *preserved) persist(s raft.FSMSnapshot, sink raft.SnapshotSink, wait func(n int)) error {
	if counted, ok := s.(preserver); ok {
		p.writing.Store(counted, nil)
		defer p.writing.Delete(counted)
	}
	return s.Persist(pacedSink{sink, func(n int) {
		const step = 256 << 10 // bytes; memory may become short during a long wait
		for ; n > 0 && !p.over(p.limit/4); n -= step {
			wait(min(n, step))
		}
	}})
}

func (p *preserved) over(bytes int64) bool {
	if p.limit == 0 {
		return false
	}
	for s := range p.writing.Range {
		bytes -= s.(preserver).Preserved()
	}
	return bytes < 0
}

// await waits until snapshots are within the limit, or ctx ends.
func (p *preserved) await(ctx context.Context) {
	if !p.over(p.limit) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, preservedPatience)
	defer cancel()
	for p.over(p.limit) && tasks.Pause(ctx, preservedPause) {
	}
}
