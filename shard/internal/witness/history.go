package witness

import "slices"

// maxTerms is how many terms a history remembers.
const maxTerms = 64

// Entry identifies a log entry.
type Entry struct {
	Index uint64 `codec:"i"`
	Term  uint64 `codec:"t"`
}

// Excludes reports whether no log can have both entries. Terms never fall within a log.
func (e Entry) Excludes(other Entry) bool {
	return other.Index <= e.Index && other.Term > e.Term || other.Index >= e.Index && other.Term < e.Term
}

// History is an outline of a replica's committed entries, which outlasts their compaction. A copy does not change with the original.
type History struct {
	Last   Entry   `codec:"last"`
	Starts []Entry `codec:"starts"` // the earliest known entry of each recent term

	// Leader is the replica that led in LeaderTerm, the newest term with a known leader.
	Leader     string `codec:"leader"`
	LeaderTerm uint64 `codec:"leader_term"`
}

// Commit records an entry that has reached the state machine. Such an entry follows the no-op with which its term began.
func (h *History) Commit(e Entry) {
	if e.Index <= h.Last.Index {
		return
	}
	if e.Term > h.Last.Term {
		recent := h.Starts[max(len(h.Starts)-maxTerms+1, 0):]
		h.Starts = append(slices.Clip(recent), Entry{Index: e.Index - 1, Term: e.Term})
	}
	h.Last = e
}

// HasRival reports whether another leader has committed entries in the same term. Then some replica has voted twice.
func (h *History) HasRival(leader string, term uint64) bool {
	return term == h.LeaderTerm && term == h.Last.Term && leader != h.Leader
}

// MissingIn reports whether a log with these entries lacks the last committed one.
func (h *History) MissingIn(entries ...Entry) bool {
	return h.Last.Index > 0 && slices.ContainsFunc(entries, h.Last.Excludes)
}
