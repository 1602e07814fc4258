// Package witness finds replicas that have forgotten what they stored, as an old copy of a disk has. Raft trusts such a replica.
//
//   - A [Register] has what other replicas have shown to this one. A starting node asks for it before it votes.
//   - A [History] has what this replica knows to be committed. A leader that contradicts it has lost acknowledged writes.
//
// See docs/decisions/0109-rejoin.md.
package witness

import (
	"fmt"
	"maps"
	"sync"
)

// Progress is what a replica is known to have had on disk.
type Progress struct {
	Replica   string `codec:"replica"` // node/group/generation
	Term      uint64 `codec:"term"`
	Stored    uint64 `codec:"stored"`    // the last index that it acknowledged in Term; a later leader may remove that entry
	Committed uint64 `codec:"committed"` // no leader removes this one
}

// Check returns an error if a replica with this term and last index has less than it had.
func (p Progress) Check(term, last uint64) error {
	needed := p.Committed
	if term == p.Term {
		needed = max(needed, p.Stored)
	}
	if term >= p.Term && last >= needed {
		return nil
	}
	return fmt.Errorf("it is an old copy, or its log has lost its end: it has term %d and entry %d, and had term %d and entry %d", term, last, p.Term, needed)
}

// Register has the progress of a group's other replicas. It is only in memory, so the disks of all nodes can be restored together.
// Any goroutine may use it.
type Register struct {
	mu     sync.Mutex
	byNode map[string]*Progress
}

// Note records the progress of a node's replica.
func (r *Register) Note(node string, seen Progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.byNode[node]
	if known == nil || known.Replica != seen.Replica {
		if r.byNode == nil {
			r.byNode = map[string]*Progress{}
		}
		known = &Progress{Replica: seen.Replica}
		r.byNode[node] = known
	}
	known.Committed = max(known.Committed, seen.Committed)
	if seen.Term > known.Term || seen.Term == known.Term && seen.Stored > known.Stored {
		known.Term = seen.Term
		known.Stored = seen.Stored
	}
}

// Of returns the progress of a node's replica.
func (r *Register) Of(node string) (p Progress, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.byNode[node]; known != nil {
		return *known, true
	}
	return Progress{}, false
}

// Retain forgets the nodes that have left the cluster.
func (r *Register) Retain(member func(node string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.byNode, func(node string, _ *Progress) bool { return !member(node) })
}
