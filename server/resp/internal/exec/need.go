package exec

import (
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// A run may still fail, exceed a limit or store nothing. So a full node evicts only for a commit, and about as much as that stores. The
// exceptions are the changes that must work although they exceed its memory for requests: long values, copies of collections, and deletes.

// Need is the memory that a job has lacked.
type Need struct {
	Bytes     int64 // that its account would have held
	Evictable int64 // the part of Bytes for which keys may be evicted
	Complete  bool  // its run has ended, so the next one needs no more
}

// Writing reports whether the running command is one that writes, or belongs to a long request that may write.
func (m *Memory) Writing() bool { return m.writing }

// SetWriting sets what Writing returns.
func (m *Memory) SetWriting(writing bool) { m.writing = writing }

// expectMuch notes a change that must work even if it exceeds the node's memory for requests.
func (m *Memory) expectMuch() { m.writesMuch = true }

func (m *Memory) needOfRun(bytes int64, onlyDeletes bool) Need {
	need := Need{Bytes: bytes}
	if m.writesMuch || onlyDeletes {
		need.Evictable = bytes
	}
	return need
}

func (m *Memory) needOfCommit(bytes int64, onlyDeletes bool, txn *txnop.Txn) Need {
	need := m.needOfRun(bytes, onlyDeletes)
	need.Complete = true
	if m.changed > 0 {
		need.Evictable = max(need.Evictable, budget.EvictableFor(txn.Size()))
	}
	return need
}

// HoldBriefly is Hold for what a command reads in order to compute its result. No keys are evicted for that, even if it is long.
func (m *Memory) HoldBriefly(n int) bool {
	before := m.writesMuch
	held := m.Hold(n)
	m.writesMuch = before
	m.brief += n
	return held
}

// ReleaseBrief ends HoldBriefly, after a command.
func (m *Memory) ReleaseBrief() {
	m.held -= m.brief
	m.brief = 0
}
