package consensus

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A snapshot keeps the old version of each record that changes before it is written. Under heavy writes, that is a second copy of the state.
// This file bounds that memory for the whole node. The more of it snapshots use, the faster they are written. At the limit, entries
// wait for them. If one entry changes far more than that, a replica's own snapshot gives up and begins again.

const (
	// preservedPatience is how long a batch of entries waits. So a hanging snapshot does not stop the node.
	preservedPatience = time.Second
	preservedPause    = 2 * time.Millisecond
	// leastOverrun is by how many bytes a snapshot may exceed the limit in any case: one long value.
	leastOverrun = 16 << 20
	// mostRestarts is how often in a row a snapshot gives up. The next one stays, or the log would grow without end.
	mostRestarts = 3
)

// preserver is a snapshot that tells how many bytes it keeps beside the present state.
type preserver interface{ Preserved() int64 }

// boundedPreserver is a snapshot that can fail instead of keeping more.
type boundedPreserver interface {
	GiveUpBeyond(bytes int64)
	GaveUp() bool
}

// preserved counts these bytes for the snapshots that are being written.
type preserved struct {
	limit   int64    // 0 is none
	writing sync.Map // its keys are preservers
}

// persist writes a snapshot. It calls wait before it writes n bytes, with a smaller n while memory is short.
func (p *preserved) persist(s raft.FSMSnapshot, sink raft.SnapshotSink, wait func(n int)) error {
	if counted, ok := s.(preserver); ok {
		p.writing.Store(counted, nil)
		defer p.writing.Delete(counted)
	}
	return s.Persist(pacedSink{sink, func(n int) {
		const step = 256 << 10 // bytes; memory may become short during a long wait
		for ; n > 0 && !p.over(p.limit/2); n -= step {
			wait(int(float64(min(n, step)) / p.speedup()))
		}
	}})
}

// bound returns beyond how many bytes a snapshot gives up that has done so that often before. 0 is no bound.
func (p *preserved) bound(restarts int) int64 {
	if p.limit == 0 || restarts >= mostRestarts {
		return 0
	}
	return p.limit + max(p.limit/2, leastOverrun)
}

// speedup is 1 up to an eighth of the limit, and doubles with each further sixteenth. A sudden change to full speed would delay requests.
func (p *preserved) speedup() float64 {
	if p.limit == 0 {
		return 1
	}
	return math.Exp2(max(16*float64(p.bytes())/float64(p.limit)-2, 0))
}

func (p *preserved) over(bytes int64) bool { return p.limit != 0 && p.bytes() > bytes }

func (p *preserved) bytes() (bytes int64) {
	for s := range p.writing.Range {
		bytes += s.(preserver).Preserved()
	}
	return bytes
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
