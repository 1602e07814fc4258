package consensus

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// maxOwnTerms is how many of its terms as a leader a replica remembers.
const maxOwnTerms = 16

// ownTerms are the last terms in which the replica has led since its start.
type ownTerms struct {
	mu    sync.Mutex
	terms []ownTerm // ascending
}

// ownTerm has the indexes of a term's entries that are applied. Both are 0 if there is none.
type ownTerm struct{ term, first, last uint64 }

// begin must be called before the replica proposes anything in a term.
func (o *ownTerms) begin(term uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.terms) == maxOwnTerms {
		o.terms = slices.Delete(o.terms, 0, 1)
	}
	o.terms = append(o.terms, ownTerm{term: term})
}

// note must be called before entries are applied.
func (o *ownTerms) note(logs []*raft.Log) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, entry := range logs {
		i := slices.IndexFunc(o.terms, func(t ownTerm) bool { return t.term == entry.Term })
		if i < 0 {
			continue
		}
		own := &o.terms[i]
		own.last = entry.Index
		if own.first == 0 {
			own.first = entry.Index
		}
	}
}

// Proposed reports whether this replica has proposed an entry that it has applied lately. That is true of at most one replica.
func (r *Replica) Proposed(index uint64) bool {
	o := &r.ownTerms
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.terms, func(t ownTerm) bool { return t.first <= index && index <= t.last })
}
