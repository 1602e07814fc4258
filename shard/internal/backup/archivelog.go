package backup

import (
	"context"
	"io"
	"math"

	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/source"
)

// archiveLog is a group as the archiver sees it. It implements [source.Log].
type archiveLog struct {
	g *group.Group
	// ownSnapshot is the index of the snapshot with which the replica has started.
	ownSnapshot uint64
}

func (l archiveLog) Group() uint64       { return l.g.ID }
func (l archiveLog) StateBytes() int64   { return l.g.FSM.Stats().Bytes }
func (l archiveLog) Retain(index uint64) { l.g.Raft.Retain(index) }
func (l archiveLog) TakeSnapshot()       { l.g.Raft.Snapshot() }

func (l archiveLog) DiskPressure() <-chan struct{} { return l.g.Raft.DiskPressure() }

// Leads is false for the child of an unfinished split. If that is aborted, the next child gets the same id.
func (l archiveLog) Leads() (context.Context, bool) {
	term := l.g.Raft.LeaderContext()
	_, published := l.g.Map().Group(l.g.ID)
	return term, published && l.g.Raft.Leads()
}

func (l archiveLog) Confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, consensus.ReadTimeout)
	defer cancel()
	_, err := l.g.Raft.AwaitReadIndex(ctx)
	return err
}

// Applied has no digest at a cold replica.
func (l archiveLog) Applied() (index, digest uint64) {
	if l.g.Raft.Cold() {
		return l.g.Raft.Reached(), 0
	}
	mark := l.g.FSM.Mark()
	return mark.Index, mark.Digest
}

func (l archiveLog) DigestAt(index uint64) uint64 {
	digest, known := l.g.FSM.DigestAt(index)
	if !known {
		return 0
	}
	return digest
}

func (l archiveLog) Sole() bool {
	split := l.g.FSM.Lineage().Split
	m := l.g.Map()
	if len(m.Groups) != 1 || m.Epoch < split || l.g.Raft.Cold() {
		return false
	}
	change := m.Groups[0].Change
	return change == nil || change.ID != split
}

// Fingerprint refuses entries before a snapshot of another node. They may never have been committed.
func (l archiveLog) Fingerprint(index uint64) (uint64, error) {
	received := l.g.FSM.Restored()
	if received != l.ownSnapshot && index < received {
		return 0, consensus.ErrCompacted
	}
	return l.g.Raft.Fingerprint(index)
}

func (l archiveLog) Entries(after uint64, visit func(index uint64, first []byte, rest *io.LimitedReader) bool) error {
	return l.g.Raft.EntriesInParts(after, visit)
}

func (l archiveLog) Flushes(after uint64) ([]raftfsm.Flush, uint64) {
	if l.g.Raft.Cold() { // it has applied none
		return nil, math.MaxUint64
	}
	return l.g.FSM.Flushes(after)
}

func (l archiveLog) AppendBlank(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, consensus.WriteTimeout)
	defer cancel()
	return l.g.Raft.Do(ctx, l.g.EmptyEntry()).Err
}

func (l archiveLog) OpenSnapshot() (s source.Snapshot, err error) {
	s.ReadCloser, s.Index, s.Bytes, err = l.g.Raft.OpenSnapshot()
	return s, err
}
