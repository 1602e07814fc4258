// Package commitmemory reserves what a node needs for a large transaction of a Go or HTTP client, beside the request itself.
//
// See docs/decisions/0096-memory-of-nodes.md.
package commitmemory

import (
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

const (
	// keyCost is the memory of a compare or an operation, in bytes: decoded twice, rehearsed, and with the copies of its result.
	keyCost = 1 << 10
	// fewKeys is for how many of those the node's working memory suffices.
	fewKeys = 1 << 10
)

// HasManyKeys reports whether a transaction needs a reservation even if it is short.
func HasManyKeys(txn txnop.Txn) bool { return txn.NumSlots() > fewKeys }

// Reserve waits for the memory of a transaction, and returns how many bytes the caller must hold until its outcome. A long one is also in
// memory as a whole and in pieces. The pieces count among the records, so the caller must return the rest of the reservation.
func Reserve(account *budget.Account, txn txnop.Txn, long bool, describe func() claim.Claim) (held int, err error) {
	size := txn.Size()
	held = keyCost * txn.NumSlots()
	pieces := 0
	if long {
		held += size
		pieces = size
	}
	evictable := budget.EvictableFor(size)
	if onlyDeletes(txn) {
		evictable = int64(held + pieces)
	}
	return held, account.AwaitEvicting(held+pieces, evictable, describe)
}

func onlyDeletes(txn txnop.Txn) bool {
	for _, o := range txn.Then {
		if o.Code() != op.CodeDelete {
			return false
		}
	}
	return len(txn.Then) > 0
}
