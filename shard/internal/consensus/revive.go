package consensus

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// Revive applies all that a closed replica has stored to an empty machine: its snapshot and its whole log. The entries at the
// end of the log may never have been committed. It returns the index of the last one.
func Revive(store Store, group, generation uint64, m Machine) (last uint64, err error) {
	st, err := store.OpenReplica(group, generation)
	if err != nil {
		return 0, fmt.Errorf("open the replica of group %d: %w", group, err)
	}
	last, err = replay(st, m)
	if err = errors.Join(err, st.Close()); err != nil {
		return 0, fmt.Errorf("read the replica of group %d: %w", group, err)
	}
	return last, nil
}

// LastCommand returns the last command in the log of a closed replica. If the log has none behind the snapshot, the entry has no
// data. Its index and term are then those of the snapshot, or 0 without a snapshot.
func LastCommand(store Store, group, generation uint64) (entry raft.Log, err error) {
	st, err := store.OpenReplica(group, generation)
	if err != nil {
		return entry, fmt.Errorf("open the replica of group %d: %w", group, err)
	}
	entry, err = lastCommand(st)
	return entry, errors.Join(err, st.Close())
}

// LastCommand is the function of that name for a running replica.
func (r *Replica) LastCommand() (raft.Log, error) { return lastCommand(r.store) }

func lastCommand(st *storage.Replica) (entry raft.Log, err error) {
	first, err := st.Logs.FirstIndex()
	last, lastErr := st.Logs.LastIndex()
	err = errors.Join(err, lastErr)
	for i := last; err == nil && first > 0 && i >= first; i-- {
		if err = st.Logs.GetLog(i, &entry); entry.Type == raft.LogCommand {
			break
		}
		entry = raft.Log{}
	}
	snapshots, listErr := st.Snapshots.List()
	if len(snapshots) > 0 && (entry.Index < snapshots[0].Index || entry.Term < snapshots[0].Term) {
		entry = raft.Log{Index: snapshots[0].Index, Term: snapshots[0].Term}
	}
	return entry, errors.Join(err, listErr)
}

// ReadSnapshot passes the newest snapshot of a closed replica to read. It does nothing if there is none.
func ReadSnapshot(store Store, group, generation uint64, read func(io.Reader) error) error {
	st, err := store.OpenReplica(group, generation)
	if err != nil {
		return fmt.Errorf("open the replica of group %d: %w", group, err)
	}
	metas, err := st.Snapshots.List()
	if err == nil && len(metas) > 0 {
		var state io.ReadCloser
		if _, state, err = st.Snapshots.Open(metas[0].ID); err == nil {
			err = errors.Join(read(state), state.Close())
		}
	}
	return errors.Join(err, st.Close())
}

func replay(st *storage.Replica, m Machine) (last uint64, err error) {
	var term uint64 // of the last entry
	metas, err := st.Snapshots.List()
	if err != nil {
		return 0, err
	}
	if len(metas) > 0 {
		_, state, err := st.Snapshots.Open(metas[0].ID)
		if err != nil {
			return 0, err
		}
		if err = errors.Join(m.Restore(state), state.Close()); err != nil {
			return 0, err
		}
		last, term = metas[0].Index, metas[0].Term
	}
	end, err := st.Logs.LastIndex()
	if err != nil {
		return 0, err
	}
	for last < end {
		var entry raft.Log
		if err := st.Logs.GetLog(last+1, &entry); err != nil {
			return 0, err
		}
		if entry.Term < term {
			break // it was there before the snapshot came, and was never committed: see reconcileLog
		}
		term = entry.Term
		if entry.Type == raft.LogCommand || entry.Type == raft.LogConfiguration {
			if failed, stops := m.ApplyBatch([]*raft.Log{&entry})[0].(error); stops {
				return 0, failed
			}
		}
		last++
	}
	return last, nil
}
