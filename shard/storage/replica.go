package storage

import (
	"cmp"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage/internal/sharedlog"
)

// ReplicaID names a replica of this node.
type ReplicaID struct{ Group, Generation uint64 }

func (id ReplicaID) String() string { return fmt.Sprintf("%d.%d", id.Group, id.Generation) }

// Replica is the storage of a replica, for its Raft instance. Shut Raft down before Close.
type Replica struct {
	Logs      raft.LogStore // also a raft.MonotonicLogStore
	Stable    raft.StableStore
	Snapshots SnapshotStore

	shared              *sharedlog.View // nil with other kinds of log
	cached              *cachedLogs     // nil without files
	commits             commitStore
	stable              stableStore
	logGate, stableGate *gate
	close               func() error // has an effect only once
}

// SnapshotStore is Raft's SnapshotStore. It also serves the check and the repair of snapshots.
type SnapshotStore interface {
	raft.SnapshotStore
	// Damaged returns the error for a snapshot that cannot be restored. It names the file.
	Damaged(id string, reason error) error
	// scrub.go documents these. They do nothing without a disk.
	Uncache(id string)
	Discard()
	RemoveDiscarded()
}

// newReplica puts the stores behind their gates. The function close frees what the
// stores hold.
func (n *node) newReplica(id ReplicaID, logs logStore, stable stableStore, snapshots SnapshotStore, close func() error) *Replica {
	logGate := &gate{name: "log of replica " + id.String(), node: n, syncs: 1}
	stableGate := &gate{name: "stable store of replica " + id.String(), node: n, syncs: boltSyncs}
	return &Replica{
		Logs:       gatedLogs{logs, logGate},
		Stable:     gatedStable{stable, stableGate},
		Snapshots:  snapshots,
		stable:     stable,
		logGate:    logGate,
		stableGate: stableGate,
		close: sync.OnceValue(func() error {
			logGate.shut()
			stableGate.shut()
			if err := close(); err != nil {
				return fmt.Errorf("close replica %s: %w", id, err)
			}
			return nil
		}),
	}
}

// SaveVote stores the current term and the vote in it, in one write to Stable.
func (r *Replica) SaveVote(term uint64, candidate []byte) error {
	return r.stableGate.write(func() error { return r.stable.saveVote(term, candidate) })
}

// SyncTime estimates how long a sync takes, from the last write of any replica on this node.
func (r *Replica) SyncTime() time.Duration {
	return time.Duration(r.logGate.node.watchdog.syncTime.Load())
}

// RecoveredCommand is [sharedlog.View.RecoveredCommand]. Other kinds of log report false.
func (r *Replica) RecoveredCommand(index uint64) (term uint64, ok bool) {
	if r.shared == nil {
		return 0, false
	}
	return r.shared.RecoveredCommand(index)
}

// RecentCommand returns the term of an entry without reading it, if the entry is one of the last commands of a megabyte or more.
func (r *Replica) RecentCommand(index uint64) (term uint64, ok bool) {
	if r.cached == nil {
		return 0, false
	}
	return r.cached.longCommand(index)
}

// EntryBytes is [sharedlog.View.EntryBytes]. Other kinds of log return 0.
func (r *Replica) EntryBytes(index uint64) int64 {
	if r.shared == nil {
		return 0
	}
	return r.shared.EntryBytes(index)
}

// OpenEntry is [sharedlog.View.OpenEntry]. Other kinds of log read the whole entry.
func (r *Replica) OpenEntry(index uint64, entry *raft.Log) (rest *io.LimitedReader, err error) {
	if r.shared == nil {
		return nil, r.Logs.GetLog(index, entry)
	}
	return r.shared.OpenEntry(index, entry)
}

// WriteError returns the error of the last write to the log or the stable store, or nil if it
// succeeded. While it is not nil, the replica should not lead.
func (r *Replica) WriteError() error {
	return cmp.Or(r.logGate.writeError(), r.stableGate.writeError())
}

// Close waits for writes in progress, and closes the stores. Later writes return ErrClosed. It may
// be called again.
func (r *Replica) Close() error { return r.close() }

// isClosed reports whether Close has begun.
func (r *Replica) isClosed() bool { return r.logGate.isShut() }
