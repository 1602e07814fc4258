package raftfsm

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
)

// A digest is the sum of terms, modulo 2^64. There is one term for each fact of a state. The order
// of the terms does not matter. A change subtracts the old term and adds the new one. So the digest
// is known at every index, without reading all records.
//
// A term is a hash of six words. The low byte of the first word says which kind of fact it is.
// Keys, values and results are represented by their xxhash64.

// itemTerms returns the terms of a record and of its place in the order of use. key and value are hashes.
func itemTerms(slot uint16, key, value uint64, it lru.Item) uint64 {
	head := digest.Record | uint64(slot)<<8
	if it.Protected {
		head |= 1 << 32
	}
	if it.Sticky {
		head |= 1 << 33
	}
	if it.Kind == uint8(op.TreeKind) {
		head |= 1 << 34
	}
	if it.Kind == uint8(op.ClientLockKind) {
		head |= 1 << 35
	}
	return digest.Term(head, key, value, it.Version, uint64(it.Deadline), 0) + orderTerm(key, it)
}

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

// orderTerm returns the term of a record's place in the order of use. key is the hash of its key.
func orderTerm(key uint64, it lru.Item) uint64 {
	var used uint64
	if it.Used {
		used = 1
	}
	return digest.Term(digest.Order, key, it.Stamp, used, 0, 0)
}

// slotTerm returns the term of a slot's version. It is 0 if the slot was never written.
func slotTerm(slot uint16, version uint64) uint64 {
	if version == 0 {
		return 0
	}
	return digest.Term(digest.Slot|uint64(slot)<<8, version, 0, 0, 0, 0)
}

func groupTerm(s op.GroupSettings, time int64, stamp, opened uint64) uint64 {
	return digest.Term(digest.Group, uint64(s.Packed()), uint64(time), stamp, opened, s.Epoch)
}

// rulesTerm is 0 for a group without rules and unclassified records.
func rulesTerm(rules uint64, unclassified lru.Stamps) uint64 {
	if rules == 0 && unclassified == (lru.Stamps{}) {
		return 0
	}
	return digest.Term(digest.Rules, rules, unclassified.After, unclassified.Through, 0, 0)
}
