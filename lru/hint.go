package lru

import "sync/atomic"

// HintExpiry is how many seconds an item gets no second hint. A hint may be lost on its way to the
// leader, so it must not count for ever.
const HintExpiry = 4

// Hint reports whether a read of the item that was found, at second now, should be told to
// the leader: the item is old, and no read got this answer since it last moved or
// within HintExpiry seconds. Of readers that ask at once, one gets it.
//
// Hints are this replica's own. They are no part of the state that replicas agree on.
func (s *Search) Hint(now uint32) bool {
	return s.cache.old(s.node) && s.cache.hints.take(s.node.moved(), now)
}

// hints are the latest hints, each at the place that its item's stamp gives: the rest of the stamp, and 28 bits of the second.
// An item that has moved has another stamp, so it may get a hint again. If two items have the same place, the later one takes it.
// Then the other one can get a second hint early. That costs a touch, nothing else.
type hints [hintsKept]atomic.Uint64

const (
	hintsKept  = 4096
	secondBits = 28
)

// take notes a hint, unless another one for the same stamp still counts.
func (h *hints) take(stamp uint64, now uint32) bool {
	at, item := &h[stamp%hintsKept], stamp/hintsKept+1 // 0 says that there was no hint
	last := at.Load()
	// A reader may bring a second older than the last hint's: the difference has a sign.
	if last>>secondBits == item && int32((now-uint32(last))<<(32-secondBits)) < HintExpiry<<(32-secondBits) {
		return false
	}
	return at.CompareAndSwap(last, item<<secondBits|uint64(now)&(1<<secondBits-1))
}
