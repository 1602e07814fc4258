package consensus

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/heaplimit"
)

// When Raft installs a snapshot, it keeps the follower's log. That log can then be wrong in three
// ways, which this file repairs:
//
//   - Its entry at the last index of the snapshot has another term (hashicorp/raft#697). A leader
//     might send that entry. replicaFSM overwrites it.
//   - It ends before the snapshot. The next entries would leave a gap, which the log store refuses.
//     gapLogs then drops the old entries.
//   - It has no entry at that index, or Raft remembers an entry with another term. Raft then
//     refuses the next entries, and the leader sends the snapshot again and again. replicaFSM tells
//     the network that the next entries follow the snapshot.
//
// A log store can call itself monotonic. Raft then drops the whole log, but still believes that the
// dropped entries are there, and ends in the same loop.

// replicaFSM is a state machine that applies only entries that are on this disk and released. It
// also repairs the log when a snapshot is restored. Raft's main loop waits for Restore, so nobody else uses the
// log meanwhile.
type replicaFSM struct {
	raft.BatchingFSM
	replica   *Replica
	snapshots *provenSnapshots
	behind    bool // some entries were not applied, since the log was closed
}

// errNotApplied is the answer to committed entries that were not applied here.
var errNotApplied = errors.New("the replica is stopping")

func (f *replicaFSM) ApplyBatch(logs []*raft.Log) (results []any) {
	skipped := f.replica.Cold() && f.skip(logs)
	if skipped || f.replica.Dormant() != nil {
		return slices.Repeat([]any{errDormant}, len(logs))
	}
	for len(results) < len(logs) {
		part, err := loadEntries(f.replica.logs, logs[len(results):])
		if err != nil && f.replica.ctx.Err() == nil {
			panic(err) // as Raft does when it cannot read a committed entry
		}
		if err != nil {
			f.behind, part = true, logs[len(results):]
		}
		if len(part) == len(logs) {
			return f.apply(part)
		}
		results = append(results, f.apply(part)...)
	}
	return results
}

// await waits until an entry is on this disk and released. It returns false if the replica is closed before.
func (f *replicaFSM) await(index uint64) bool {
	f.behind = f.behind || !f.replica.logs.onDisk(index) || !f.replica.holders.await(index)
	return !f.behind
}

// skip returns false if the replica has woken meanwhile.
func (f *replicaFSM) skip(logs []*raft.Log) bool {
	ready := f.await(logs[len(logs)-1].Index)
	return !ready || f.replica.coldLog.skip(logs)
}

func (f *replicaFSM) apply(logs []*raft.Log) []any {
	last := logs[len(logs)-1]
	ready := f.await(last.Index)
	if !ready {
		return slices.Repeat([]any{errNotApplied}, len(logs))
	}
	if r := f.replica; r.stateBytes != nil {
		r.host.snapshots.preserved.await(r.ctx)
	}
	f.replica.host.snapshots.logs.add(f.replica.compactor.applied.add(logs))
	f.replica.ownTerms.note(logs)
	f.replica.commits.commit(logs)
	f.replica.closeness.note(logs)
	heaplimit.MakeRoom(dataBytes(logs)) // for their records
	begun := time.Now()
	results := f.BatchingFSM.ApplyBatch(logs)
	f.replica.applying.note(logs[0].Index, last.Index, time.Since(begun))
	f.replica.leadership.committed(entryID{last.Index, last.Term})
	return results
}

func dataBytes(logs []*raft.Log) (bytes int) {
	for _, l := range logs {
		bytes += len(l.Data)
	}
	return bytes
}

// Snapshot returns an error if some entries were not applied that Raft counts as applied.
func (f *replicaFSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.behind || f.replica.Dormant() != nil {
		return nil, errNotApplied
	}
	s, err := f.BatchingFSM.Snapshot()
	if bounded, ok := s.(boundedPreserver); ok {
		bounded.GiveUpBeyond(f.replica.compactor.bound.Load())
	}
	return ownSnapshot{s, f.replica.compactor, f.replica.Applied()}, err
}

func (f *replicaFSM) Restore(snapshot io.ReadCloser) error {
	metas, err := f.snapshots.List()
	if err != nil {
		return err
	}
	skipped := f.replica.Cold() && len(metas) > 0 && f.skipSnapshot(metas[0].Index)
	if !skipped {
		err = f.load(snapshot)
	}
	if err != nil {
		return err
	}
	c := f.replica.compactor
	c.applied.forget()
	if len(metas) == 0 {
		return nil
	}
	last := metas[0]
	c.stateIndex.Store(f.replica.Applied())
	c.saved.Store(&savedSnapshot{index: last.Index, bytes: last.Size, state: c.stateSize()})
	if err := reconcileLog(f.replica.logs, last.Index, last.Term); err != nil {
		return err
	}
	f.replica.host.network.StartLogAfter(f.replica.id, last.Index, last.Term)
	return nil
}

// skipSnapshot returns false if the replica has woken meanwhile.
func (f *replicaFSM) skipSnapshot(index uint64) bool {
	skipped := f.replica.coldLog.skipSnapshot(index)
	if !skipped {
		return false
	}
	arrived := f.snapshots.ready.Swap(nil)
	if arrived != nil {
		f.replica.coldLog.received.Store(index)
	}
	return true
}

// load installs a snapshot, unless it is the seed of a dormant replica.
func (f *replicaFSM) load(snapshot io.Reader) error {
	r := f.replica
	if r.Dormant() != nil && f.snapshots.ready.Load() == nil {
		r.large.Unload()
		return nil
	}
	if err := f.snapshots.restore(snapshot); err != nil {
		return err
	}
	r.dormant.Store(nil)
	return nil
}

// reconcileLog checks the term of the entry at index. If it is wrong, it replaces the entry by a
// no-op of the right term. Later entries are not committed, because they follow one that was not.
// They stay in the log because Raft remembers its length.
func reconcileLog(logs raft.LogStore, index, term uint64) error {
	first, err := logs.FirstIndex()
	if err != nil {
		return err
	}
	last, err := logs.LastIndex()
	if err != nil || first == 0 || index < first || index > last {
		return err
	}
	var at raft.Log
	if err := logs.GetLog(index, &at); err != nil || at.Term == term {
		return err
	}
	suffix := []*raft.Log{{Index: index, Term: term, Type: raft.LogNoop}}
	for i := index + 1; i <= last; i++ {
		l := new(raft.Log)
		if err := logs.GetLog(i, l); err != nil {
			return err
		}
		suffix = append(suffix, l)
	}
	if err := logs.DeleteRange(index, last); err != nil {
		return err
	}
	return logs.StoreLogs(suffix)
}

// gapLogs accepts entries that leave a gap after the last one, as Raft stores them after a
// snapshot. It drops the older entries. It also hides from Raft that the store is monotonic.
type gapLogs struct{ raft.LogStore }

func (l gapLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l gapLogs) StoreLogs(entries []*raft.Log) error {
	last, err := l.LogStore.LastIndex()
	if err != nil {
		return err
	}
	if last != 0 && len(entries) > 0 && entries[0].Index > last+1 {
		first, err := l.LogStore.FirstIndex()
		if err != nil {
			return err
		}
		if err := l.LogStore.DeleteRange(first, last); err != nil {
			return err
		}
	}
	return l.LogStore.StoreLogs(entries)
}
