package exec

import (
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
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
func (t *Tx) Writing() bool { return t.writing }

// SetWriting sets what Writing returns.
func (t *Tx) SetWriting(writing bool) { t.writing = writing }

func (t *Tx) needOfRun(bytes int64) Need {
	need := Need{Bytes: bytes}
	onlyDeletes := t.deletes && t.leastOverdraft == op.FullOverdraft
	if t.writesMuch || onlyDeletes {
		need.Evictable = bytes
	}
	return need
}

func (t *Tx) needOfCommit(bytes int64, txn *op.Txn) Need {
	need := t.needOfRun(bytes)
	need.Complete = true
	if t.changed > 0 {
		need.Evictable = max(need.Evictable, budget.EvictableFor(txn.Size()))
	}
	return need
}

// HoldBriefly is Hold for what a command reads in order to compute its result. No keys are evicted for that, even if it is long.
func (t *Tx) HoldBriefly(n int) bool {
	before := t.writesMuch
	held := t.Hold(n)
	t.writesMuch = before
	t.brief += n
	return held
}

// ReleaseBrief ends HoldBriefly, after a command.
func (t *Tx) ReleaseBrief() {
	t.held -= t.brief
	t.brief = 0
}
