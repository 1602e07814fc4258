package records

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/lru"
)

// valueHash hashes values. It remembers the last large one. If that grows, only the new end is read: large values
// never change, so one that begins in the same memory begins with the same bytes.
type valueHash struct {
	value  []byte // the last large one, or nil
	digest xxhash.Digest
	recent [256]struct{ stamp, hash uint64 } // of the last stored records. No two changes have the same stamp
}

// remember notes the hash of the value that was stored with a stamp, and returns it.
func (h *valueHash) remember(stamp, hash uint64) uint64 {
	r := &h.recent[uint8(stamp)]
	r.stamp, r.hash = stamp, hash
	return hash
}

// ofStored is of for the value of an existing record.
func (h *valueHash) ofStored(it *lru.Item) uint64 {
	if r := &h.recent[uint8(it.Stamp)]; r.stamp == it.Stamp {
		return r.hash
	}
	return h.of(it.Value)
}

func (h *valueHash) of(value []byte) uint64 {
	if len(value) <= lru.Lasting {
		return xxhash.Sum64(value)
	}
	if len(h.value) == 0 || len(h.value) > len(value) || &h.value[0] != &value[0] {
		h.value = nil
		h.digest.Reset()
	}
	_, _ = h.digest.Write(value[len(h.value):]) // never fails
	h.value = value
	return h.digest.Sum64()
}

// forget frees the memory of a value that is no longer stored, and was hashed last.
func (h *valueHash) forget(value []byte) {
	if len(value) > lru.Lasting {
		h.value = nil
	}
}
