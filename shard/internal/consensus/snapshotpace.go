package consensus

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A snapshot only has to keep ahead of the log. So its speed follows the node's writes, and not the size of the state.

const (
	leastPace = 8 << 20 // bytes/s
	// logLead is how much faster snapshots are written than the replay cost of the node's logs grows. A snapshot is due when that cost
	// is at least the state. So a node writes snapshots for at most a quarter of the time, and three nodes can take turns.
	logLead = 4
	// longestRest is how many bytes a stopping replica still writes to finish its snapshot.
	longestRest = 256 << 20
)

var errStopping = errors.New("the replica stops, and keeps its last snapshot")

// snapshotPace limits the speed at which a node writes its snapshots, so that requests still get the processor and the disk.
type snapshotPace struct {
	hurried   func() int64 // the least speed of an urgent snapshot, in bytes/s
	logs      growth       // of the replay cost
	preserved preserved

	pace        rate.Limiter
	writing     atomic.Int32
	written     atomic.Int64              // about how many bytes those have so far
	urgentUntil atomic.Pointer[time.Time] // all snapshots hurry, since they share the pace
}

// persist writes a snapshot of a state with so many bytes. After the end of ctx, it finishes at full speed, or fails.
func (p *snapshotPace) persist(ctx context.Context, s raft.FSMSnapshot, state int64, sink raft.SnapshotSink, urgent func() bool) error {
	p.writing.Add(1)
	defer p.writing.Add(-1)
	var checked time.Time
	counted := &progressSink{SnapshotSink: sink, stopped: ctx.Err, total: &p.written, size: state}
	defer func() { p.written.Add(-counted.written) }()
	return p.preserved.persist(s, counted, func(n int) {
		now := time.Now()
		if now.Sub(checked) >= growthPeriod/2 {
			checked = now
			p.noteUrgency(urgent())
		}
		tasks.Throttle(ctx, &p.pace, n, p.perSecond())
	})
}

func (p *snapshotPace) noteUrgency(urgent bool) {
	if urgent {
		p.urgentUntil.Store(new(time.Now().Add(growthPeriod)))
	}
}

func (p *snapshotPace) perSecond() float64 {
	speed := max(leastPace, logLead*p.logs.perSecond())
	if until := p.urgentUntil.Load(); until != nil && time.Now().Before(*until) {
		speed = max(speed, p.hurried())
	}
	return float64(speed)
}

// Snapshotting reports whether the node is writing a snapshot.
func (h *Host) Snapshotting() bool { return h.snapshots.writing.Load() > 0 }

// growthPeriod is the least time over which a growth is measured.
const growthPeriod = time.Second

// growth measures how fast a sum grows. The zero value is ready to use.
type growth struct {
	added atomic.Int64 // since the last measurement

	mu       sync.Mutex
	measured time.Time
	rate     int64
}

func (g *growth) add(n int64) { g.added.Add(n) }

func (g *growth) perSecond() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if elapsed := time.Since(g.measured); elapsed >= growthPeriod {
		g.rate = int64(float64(g.added.Swap(0)) / elapsed.Seconds())
		g.measured = time.Now()
	}
	return g.rate
}

type pacedSink struct {
	raft.SnapshotSink
	wait func(n int) // called before n bytes are written
}

func (s pacedSink) Write(b []byte) (int, error) {
	s.wait(len(b))
	return s.SnapshotSink.Write(b)
}

// progressSink adds the bytes of a snapshot to a total. It refuses a rest that would delay the replica's stop.
type progressSink struct {
	raft.SnapshotSink
	stopped func() error
	total   *atomic.Int64
	size    int64 // bytes, about
	written int64
}

func (s *progressSink) Write(b []byte) (int, error) {
	if s.size-s.written > longestRest && s.stopped() != nil {
		return 0, errStopping
	}
	s.written += int64(len(b))
	s.total.Add(int64(len(b)))
	return s.SnapshotSink.Write(b)
}
