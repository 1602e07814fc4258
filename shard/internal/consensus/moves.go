package consensus

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// moves sends snapshots to replicas that join: one at a time, at the speed of the setting move-rate. A voter that fell
// behind does not wait for them and gets its snapshot at full speed, since its group has fewer copies until then.
type moves struct {
	pace      rate.Limiter
	perSecond func() int64
	turn      chan struct{} // is full while a snapshot is sent
}

// turnWait is how long a snapshot waits for others. After it, Raft tries again.
const turnWait = 10 * time.Second

var errOtherMove = errors.New("this node is sending another new replica its data")

// send has send read a snapshot, in its turn and at the right speed. That ends when ctx does.
func (m *moves) send(ctx context.Context, snapshot io.Reader, send func(io.Reader) error) error {
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-time.After(turnWait):
		return errOtherMove
	case <-ctx.Done():
		return ctx.Err()
	}
	return send(pacedReader{snapshot, func(n int) error {
		tasks.Throttle(ctx, &m.pace, n, float64(m.perSecond()))
		return ctx.Err()
	}})
}

// Captured is a state of a machine, as it was at one moment.
type Captured = raft.FSMSnapshot

// copyCost is how often a byte of a copy counts: it is written, read again, and packed or sent.
const copyCost = 3

// queuedSink is the sink of a copy that nobody reads before other copies.
type queuedSink interface {
	// Queued reports whether one of these is still being written.
	Queued() bool
}

// queuePause is the time between two looks at whether a copy is next.
const queuePause = 20 * time.Millisecond

// Copy writes a state for a backup or a new group, which read it at the same time. So copies are written at a third of the speed of the
// setting move-rate, or slower beside moves. If sink has the method Queued, the copy waits while that returns true, unless the records
// that change meanwhile take much memory.
func (h *Host) Copy(ctx context.Context, s Captured, sink raft.SnapshotSink) error {
	memory := &h.snapshots.preserved
	queue, isQueued := sink.(queuedSink)
	return memory.persist(s, sink, func(n int) {
		for isQueued && queue.Queued() && memory.speedup() == 1 && tasks.Pause(ctx, queuePause) {
		}
		tasks.Throttle(ctx, &h.moves.pace, copyCost*n, float64(h.moves.perSecond()))
	})
}

// pacedReader calls wait with the number of bytes that were read. An error of that ends the reading.
type pacedReader struct {
	io.Reader
	wait func(n int) error
}

func (r pacedReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if stopped := r.wait(n); stopped != nil {
		err = stopped
	}
	return n, err
}

// send has send read a snapshot for a replica. If that has no vote yet and the state is not small, see moves.
func (t releasedTransport) send(id raft.ServerID, snapshot io.Reader, send func(io.Reader) error) error {
	votes := slices.ContainsFunc(t.holders.others(), func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter })
	if t.moves == nil || votes {
		return send(snapshot)
	}
	return t.moves.send(t.ctx, snapshot, send)
}
