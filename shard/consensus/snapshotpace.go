package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/pace"
)

// snapshotPace limits the speed at which a node writes its snapshots, so that requests still get
// the processor and the disk. It allows leastPace bytes per second, or more if a snapshot would
// otherwise take longer than longestWriting. The zero value is ready to use.
type snapshotPace struct {
	preserved preserved

	pace   pace.Pace
	mu     sync.Mutex
	states int64 // total size of the states that are being written
}

const (
	leastPace      = 8 << 20 // bytes/s
	longestWriting = time.Minute
)

// persist writes a snapshot of a state with so many bytes. After the end of ctx, it does not wait any
// more.
func (p *snapshotPace) persist(ctx context.Context, s raft.FSMSnapshot, state int64, sink raft.SnapshotSink) error {
	p.count(state)
	defer p.count(-state)
	return p.preserved.persist(s, sink, func(n int) { p.wait(ctx, n) })
}

func (p *snapshotPace) count(state int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.states += state
}

// Snapshotting reports whether the node is writing a snapshot or a copy of a group.
func (h *Host) Snapshotting() bool {
	h.snapshots.mu.Lock()
	defer h.snapshots.mu.Unlock()
	return h.snapshots.states > 0
}

// wait waits until n more bytes may be written, or ctx ends.
func (p *snapshotPace) wait(ctx context.Context, n int) {
	p.mu.Lock()
	perSecond := max(leastPace, float64(p.states)/longestWriting.Seconds())
	p.mu.Unlock()
	p.pace.Wait(ctx, n, perSecond)
}

type pacedSink struct {
	raft.SnapshotSink
	wait func(n int) // called before n bytes are written
}

func (s pacedSink) Write(b []byte) (int, error) {
	s.wait(len(b))
	return s.SnapshotSink.Write(b)
}
