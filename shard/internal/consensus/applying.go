package consensus

import (
	"sync"
	"sync/atomic"
	"time"
)

// longApply is how long the state machine may take for a batch of entries before it is noted.
const longApply = time.Millisecond

// applying remembers the last batches of entries for which the state machine took long.
type applying struct {
	newest atomic.Uint64 // last index of the newest of them

	mu   sync.Mutex
	last [16]slowBatch
	next int
}

type slowBatch struct {
	first, last uint64 // indexes of its entries
	took        time.Duration
}

func (a *applying) note(first, last uint64, took time.Duration) {
	if took < longApply {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last[a.next] = slowBatch{first, last, took}
	a.next = (a.next + 1) % len(a.last)
	a.newest.Store(last)
}

// of returns how long the batch of an entry took that was just applied, or 0 if that was not long.
func (a *applying) of(index uint64) time.Duration {
	if index > a.newest.Load() {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.last {
		if b.first <= index && index <= b.last {
			return b.took
		}
	}
	return 0
}
