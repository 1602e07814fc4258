package consensus

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/internal/witness"
	"github.com/ringraft/ringraft/shard/storage"
)

// A replica that has forgotten a term or an entry must not vote. This file notes what other replicas have stored, and checks a starting
// replica against such notes. See docs/decisions/0109-rejoin.md.

// Witnessed returns what the replicas here have seen of those on a node.
func (h *Host) Witnessed(node string) (all []witness.Progress) {
	for _, r := range h.replicas.all() {
		if progress, found := r.witnessed.Of(node); found {
			all = append(all, progress)
		}
	}
	return all
}

// Forgotten returns the running replicas that have less than other nodes have seen of them, by group. The errors wrap storage.ErrDamaged.
// unchecked is what they have seen of replicas that do not run.
func (h *Host) Forgotten(seen []witness.Progress) (losses map[uint64]error, unchecked []witness.Progress) {
	losses = map[uint64]error{}
	unchecked = slices.Clone(seen)
	for _, r := range h.replicas.all() {
		last := r.raft.LastIndex() // before the term: only a later leader shortens the log
		loss := r.checkWitnessed(seen, r.raft.CurrentTerm(), last)
		if loss != nil {
			losses[r.group] = r.forgetful(loss)
		}
		unchecked = slices.DeleteFunc(unchecked, func(p witness.Progress) bool { return p.Replica == string(r.id) })
	}
	return losses, unchecked
}

func (r *Replica) checkWitnessed(seen []witness.Progress, term, last uint64) (loss error) {
	for _, progress := range seen {
		if loss == nil && progress.Replica == string(r.id) {
			loss = progress.Check(term, last)
		}
	}
	return loss
}

func (r *Replica) forgetful(loss error) error {
	return fmt.Errorf("replica %s is %w, and must not vote again: %w", r.id, storage.ErrDamaged, loss)
}

// witnessLeader notes an append from a leader. A leader announces only commits that its own disk has.
func (r *Replica) witnessLeader(node string, m *raft.AppendEntriesRequest) {
	leader := r.commits.current().Leader
	if leader != string(m.ID) { // saves an allocation per append
		leader = string(m.ID)
	}
	r.commits.noteLeader(leader, m.Term)
	r.witnessed.Note(node, witness.Progress{Replica: leader, Term: m.Term, Committed: m.LeaderCommitIndex})
}

// witnessFollower notes an append that a follower has accepted. Entries of earlier terms may be only in its memory, see aheadLogs.
func (r *Replica) witnessFollower(id raft.ServerID, m *raft.AppendEntriesRequest) {
	r.commits.noteLeader(string(r.id), m.Term)
	last := entryID{m.PrevLogEntry, m.PrevLogTerm}
	if n := len(m.Entries); n > 0 {
		last = entryID{m.Entries[n-1].Index, m.Entries[n-1].Term}
	}
	if last.term == m.Term {
		r.witnessed.Note(nodeOf(id), witness.Progress{Replica: string(id), Term: m.Term, Stored: last.index, Committed: min(last.index, m.LeaderCommitIndex)})
	}
}

// checkStored returns storage.ErrDamaged if the replica has less than it had. Otherwise it returns the replica's history.
func (r *Replica) checkStored(c Config) (witness.History, error) {
	term, _, err := stateOf(r.store)
	if err != nil {
		return witness.History{}, err
	}
	last, err := lastStored(r.store)
	if err != nil {
		return witness.History{}, err
	}
	history := loadHistory(r.store)
	loss := witness.Progress{Term: last.term, Committed: history.Last.Index}.Check(term, last.index)
	if loss != nil && c.Sole { // there is no better copy
		return witness.History{}, nil
	}
	if term > last.term+maxTermJump { // the stable store has no checksums
		loss = fmt.Errorf("its term is %d, and that of its last entry %d", term, last.term)
	}
	if loss == nil {
		loss = r.checkWitnessed(c.Witnessed, term, last.index)
	}
	if loss != nil {
		return witness.History{}, r.forgetful(loss)
	}
	return history, nil
}

// lastStored returns the end of a replica's log or snapshot.
func lastStored(store *storage.Replica) (entryID, error) {
	var last raft.Log
	index, err := store.Logs.LastIndex()
	if err == nil && index > 0 {
		err = store.Logs.GetLog(index, &last)
	}
	snapshots, listErr := store.Snapshots.List()
	err = errors.Join(err, listErr)
	if len(snapshots) > 0 && snapshots[0].Index > index {
		return entryID{snapshots[0].Index, snapshots[0].Term}, err
	}
	return entryID{index, last.Term}, err
}
