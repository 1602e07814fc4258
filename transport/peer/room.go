package peer

import (
	"errors"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/memory/budget"
)

// errNoRoom refuses a message, which then has no effect. The sender tries again.
var errNoRoom = errors.New("busy: messages from other nodes use all of their memory")

// room limits the memory for messages of other nodes: while they arrive, wait for Raft, or are
// handled. A message without room is refused, and the connection stays: a follower that is behind
// gets its entries a little later. Messages below budget.Step do not count, because their number is
// limited. A nil room has no limit.
type room struct {
	limit  int64
	held   atomic.Int64
	memory *budget.Account // counts the same beside what clients hold; members are never ended
}

func newRoom(cfg Config) *room {
	return &room{limit: int64(cfg.maxHeld), memory: cfg.Memory.Open(nil)}
}

// take reserves room for a message of n bytes. It reports false if there is none.
func (r *room) take(n int) bool {
	if r == nil || n < budget.Step {
		return true
	}
	if r.held.Add(int64(n)) > r.limit {
		r.held.Add(-int64(n))
		return false
	}
	r.memory.Add(int64(n))
	return true
}

// free releases what take has reserved for a message of n bytes.
func (r *room) free(n int) {
	if r == nil || n < budget.Step {
		return
	}
	r.held.Add(-int64(n))
	r.memory.Add(-int64(n))
}
