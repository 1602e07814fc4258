package consensus

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/witness"
	"github.com/ringraft/ringraft/shard/storage"
)

// A leader that was elected with the vote of an old disk may lack committed entries. Raft would let it overwrite them. This file refuses
// such a leader before Raft sees its request. See docs/decisions/0109-rejoin.md.

var errConflict = errors.New(storage.Conflict)

// commitGuard protects the committed entries of a replica. Any goroutine may use it.
type commitGuard struct {
	store       *storage.Replica
	term        func() uint64 // the replica's current term
	termStarts  func(node string) []witness.Entry
	onConflict  func() // see Config, also for the next field
	recoveryGap uint64

	conflict atomic.Bool
	unsaved  atomic.Bool
	saving   atomic.Bool

	mu      sync.Mutex
	history witness.History
}

// loadHistory returns an empty history if none can be read. It is not synced, so a power cut may tear it.
func loadHistory(store *storage.Replica) witness.History {
	var history witness.History
	if err := op.DecodeDetail(store.LoadCommits(), &history); err != nil {
		return witness.History{}
	}
	return history
}

func (g *commitGuard) current() witness.History {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.history
}

// commit records entries that are committed, and on this disk.
func (g *commitGuard) commit(entries []*raft.Log) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, e := range entries {
		g.history.Commit(witness.Entry{Index: e.Index, Term: e.Term})
	}
	g.unsaved.Store(true)
}

func (g *commitGuard) noteLeader(leader string, term uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if term > g.history.LeaderTerm {
		g.history.Leader = leader
		g.history.LeaderTerm = term
	}
}

// save writes the history if it has changed. After a failure, the older one is still true.
func (g *commitGuard) save() {
	if !g.saving.CompareAndSwap(false, true) {
		return
	}
	defer g.saving.Store(false)
	changed := g.unsaved.Swap(false)
	if changed {
		_ = g.store.SaveCommits(op.EncodeDetail(g.current()))
	}
}

// check refuses the request of a leader that lacks committed entries, and all messages after it.
func (g *commitGuard) check(from string, message any) error {
	if g.conflict.Load() {
		return errConflict
	}
	if g.onConflict == nil || !g.contradictedBy(from, message) {
		return nil
	}
	reported := g.conflict.Swap(true)
	if !reported {
		g.onConflict()
	}
	return errConflict
}

func (g *commitGuard) contradictedBy(from string, message any) bool {
	switch m := message.(type) {
	case *raft.AppendEntriesRequest:
		if isHeartbeat(m) { // it does not show whether its sender was recovered
			return false
		}
		history := g.bindingOn(m.Term, m.PrevLogEntry)
		return history.Last.Index > 0 && (history.HasRival(string(m.ID), m.Term) || g.overwrites(&history, m))
	case *raft.InstallSnapshotRequest:
		history := g.bindingOn(m.Term, m.LastLogIndex)
		end := witness.Entry{Index: m.LastLogIndex, Term: m.LastLogTerm}
		return history.Last.Index > 0 && (history.MissingIn(end) || end.Term > history.Last.Term && history.MissingIn(g.termStarts(from)...))
	}
	return false
}

// bindingOn returns the history that the leader of a term must have, if its log reaches an index. A deposed leader is bound by none, and
// neither is one that an operator has recovered.
func (g *commitGuard) bindingOn(term, index uint64) witness.History {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.recoveryGap > 0 && index > g.history.Last.Index+g.recoveryGap {
		g.history = witness.History{}
	}
	if term < g.term() {
		return witness.History{}
	}
	return g.history
}

// overwrites reports whether an append shows another entry in the place of a committed one.
func (g *commitGuard) overwrites(history *witness.History, m *raft.AppendEntriesRequest) bool {
	if len(m.Entries) == 0 || m.PrevLogEntry >= history.Last.Index {
		return m.PrevLogEntry > 0 && history.MissingIn(witness.Entry{Index: m.PrevLogEntry, Term: m.PrevLogTerm})
	}
	overlap := min(uint64(len(m.Entries)), history.Last.Index-m.PrevLogEntry)
	sent := m.Entries[overlap-1] // if it matches, all earlier ones do
	if history.MissingIn(witness.Entry{Index: sent.Index, Term: sent.Term}) {
		return true
	}
	var own raft.Log
	if err := g.store.Logs.GetLog(sent.Index, &own); err != nil || own.Term == sent.Term {
		return false
	}
	snapshots, err := g.store.Snapshots.List() // the log before a leader's snapshot may have entries that were never committed
	return err == nil && (len(snapshots) == 0 || snapshots[0].Index < sent.Index)
}

// TermStarts returns the first committed entries of a group's recent terms, as the replica here knows them.
func (h *Host) TermStarts(group uint64) []witness.Entry {
	if r := h.replicas.of(group); r != nil {
		return r.commits.current().Starts
	}
	return nil
}
