// Package answermemory counts the long answers that a node builds for reads of other nodes.
//
// They have a budget of their own. In that of the clients, two nodes could wait for each other: a client's request holds memory while it
// asks another node. See docs/decisions/0124-heads.md.
//
// # Invariants
//
//   - An answer is counted before it is built.
//   - A reservation ends with the context of its call.
package answermemory

import (
	"cmp"
	"context"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
)

const (
	// Copies is how often an answer is in memory: as the replica returns it, and encoded.
	Copies = 2
	// assumedMemory stands for the memory of a node that does not know it, in bytes.
	assumedMemory = 4 << 30
	// leastBudget is that of a small node, in bytes.
	leastBudget = 8 << 20
)

// NewBudget returns the budget of a node with so many bytes for records. 0 means that they are not known.
func NewBudget(memory int64) *budget.Budget {
	return budget.New(max(cmp.Or(memory, assumedMemory)/16, leastBudget))
}

// Reservation is the memory for the answer to one call.
type Reservation struct {
	call    context.Context
	memory  *budget.Budget
	account *budget.Account // nil for a short answer
	lacks   int             // bytes that Reserve has refused
}

var _ op.Reserver = (*Reservation)(nil)

// For returns an empty reservation. It ends with the context of the call, which is when the network has taken the answer.
func For(call context.Context, memory *budget.Budget) Reservation {
	return Reservation{call: call, memory: memory}
}

// Reserve lets the replica ask before it builds the answer. After one refusal, it refuses until TakeRefusal.
func (r *Reservation) Reserve(bytes int) bool {
	if r.account == nil {
		r.account = r.memory.Open(nil)
		context.AfterFunc(r.call, r.account.Close)
	}
	wanted := int(min(int64(Copies*bytes), r.memory.Limit())) // a larger answer is built alone
	reserved := r.lacks == 0 && r.call.Err() == nil && r.account.TryReserve(wanted)
	if !reserved {
		r.lacks = wanted
	}
	return reserved
}

// TakeRefusal returns the bytes that the last read has lacked, or 0. It prepares the reservation for the next read.
func (r *Reservation) TakeRefusal() (bytes int) {
	bytes = r.lacks
	r.lacks = 0
	return bytes
}

// Await waits for the bytes of a refusal.
func (r *Reservation) Await(bytes int) error { return r.account.AwaitAs(budget.Computing, bytes, nil) }
