package consensus

import (
	"errors"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/backoff"
)

// This file sends a snapshot to a follower, over as many connections as it takes. Raft sees one call, so the snapshot stays open and the
// log keeps the entries behind it (transfers.go), even if the leader takes newer snapshots meanwhile. The follower's network keeps its part.
// See docs/decisions/0005-snapshots-and-digests.md.

// resumePatience is how long a broken transfer waits for its link. It is below transferPatience.
const resumePatience = 2 * time.Minute

// resumePauses are the pauses between two tries to continue it.
var resumePauses = backoff.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}

// interruption is an error of a network after which a transfer can continue.
type interruption interface {
	error
	Interrupted() bool
}

// sending is a snapshot that Raft reads for another replica. Other goroutines may read its atomic fields.
type sending struct {
	io.Reader
	id    uint64
	size  int64
	began time.Time

	sent atomic.Int64 // the offset of the next read
	last atomic.Int64 // the time from the beginning to the last bytes, in ns
	// accepted says that the receiver has taken the request, and interrupted that there is no connection at present.
	accepted, interrupted atomic.Bool

	brokeAt time.Time // zero if the receiver has shown since the last break that it keeps its part
}

func (s *sending) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	if n > 0 {
		s.sent.Add(int64(n))
		s.last.Store(int64(time.Since(s.began)))
	}
	return n, err
}

// noteBreak reports whether another try may continue the transfer after an error.
func (s *sending) noteBreak(err error) (resumable bool) {
	_, interrupted := errors.AsType[interruption](err)
	if !interrupted || !s.accepted.Load() {
		return false
	}
	s.interrupted.Store(true)
	if s.brokeAt.IsZero() {
		s.brokeAt = time.Now()
	}
	return time.Since(s.brokeAt) < resumePatience
}

// resumableSnapshot is what the network gets of a snapshot. Its Reader reads snapshot, perhaps at a pace.
type resumableSnapshot struct {
	io.Reader
	snapshot *sending
}

// TransferID tells the receiver which transfer a connection continues.
func (r resumableSnapshot) TransferID() uint64 { return r.snapshot.id }

// ResumeAt goes back behind the bytes that the receiver has.
func (r resumableSnapshot) ResumeAt(offset int64) error {
	s := r.snapshot
	s.accepted.Store(true)
	s.interrupted.Store(false)
	if offset > 0 {
		s.brokeAt = time.Time{}
	}
	before := s.sent.Swap(offset)
	return seek(s.Reader, before, offset)
}

// seek moves a stored snapshot from one offset to another.
func seek(state io.Reader, from, to int64) error {
	if from == to {
		return nil
	}
	seeker, seeks := state.(io.Seeker)
	if !seeks {
		return errors.New("the store reads its snapshots only in order")
	}
	_, err := seeker.Seek(to, io.SeekStart)
	return err
}

// sendSnapshot continues after each break, as long as wanted says so. The log keeps what the receiver will need after the snapshot.
// A replica that joins keeps its turn meanwhile, or the next one could make it wait until it has lost its part.
func (t releasedTransport) sendSnapshot(id raft.ServerID, request *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, state io.Reader, wanted func() bool) error {
	snapshot := &sending{Reader: state, id: rand.Uint64() | 1, size: request.Size, began: time.Now()}
	t.logs.transfers.begin(id, request.LastLogIndex, snapshot)
	err := t.send(id, snapshot, func(paced io.Reader) error {
		for try := 0; ; try++ {
			err := t.Transport.InstallSnapshot(id, raft.ServerAddress(id), request, answer, resumableSnapshot{paced, snapshot})
			resumable := snapshot.noteBreak(err)
			if !resumable {
				return err
			}
			stopped := resumePauses.Pause(t.ctx, try)
			if stopped != nil || !wanted() || !t.logContinues(request.LastLogIndex) {
				return err
			}
		}
	})
	t.logs.transfers.finish(id, snapshot, err == nil && answer.Success)
	return err
}

// logContinues reports whether the log still has the entries behind an index. Without them, a snapshot up to there is of no use.
func (t releasedTransport) logContinues(index uint64) bool {
	first, err := t.logs.FirstIndex()
	return err == nil && first <= index+1
}

// Transfer is a snapshot on its way from one node to another.
type Transfer struct {
	Group       uint64
	From, To    string
	Sent, Size  int64 // bytes
	Interrupted bool
}

// Transfers returns the snapshots that leaders on this node send, and those that cold replicas here fetch.
func (h *Host) Transfers() (all []Transfer) {
	for _, r := range h.replicas.all() {
		for id, s := range r.logs.transfers.accepted() {
			all = append(all, Transfer{Group: r.group, From: r.node, To: nodeOf(id), Sent: s.sent.Load(), Size: s.size, Interrupted: s.interrupted.Load()})
		}
		if fetched := r.fetcher.progress.Load(); fetched != nil {
			all = append(all, *fetched)
		}
	}
	return all
}
