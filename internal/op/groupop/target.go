package groupop

import (
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
)

// Target is the state to which these operations leave their work.
type Target interface {
	op.Group

	// Sweep removes up to limit records, sessions, and what is kept of transactions that are past their end, then records over a limit
	// that was lowered, and returns how many.
	Sweep(limit int) int
	// Configure sets the group's byte limit and policy of eviction, unless settings of a later epoch hold
	// already. What is over it is evicted by this entry and later ones, some by each.
	Configure(s op.GroupSettings)
	// EvictDownTo evicts a bounded number of records. It is done if at most so many logical bytes are left, or nothing can be evicted.
	// With an owner, it takes only other keys under the rule of that key.
	EvictDownTo(keep int64, spareLong bool, owner []byte) (done bool)

	// These apply the operations of their names.

	Split(o Split) (done bool)
	EndSplit(o EndSplit)
	Refill(o Refill) op.Result
	Suspend(o Suspend) op.Result
	EndRestore(o EndRestore)
	SetClock(o SetClock) (hasLogOffset bool)
	StoreDictionary(d *compressed.Dictionary) (stored bool)
	RetireDictionary(id compressed.ID)
}
