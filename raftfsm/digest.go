package raftfsm

import (
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// A digest is the sum of terms, modulo 2^64. There is one term for each fact of a state. The order
// of the terms does not matter. A change subtracts the old term and adds the new one. So the digest
// is known at every index, without reading all records.
//
// A term is a hash of six words. The low byte of the first word says which kind of fact it is.
// Keys, values and results are represented by their xxhash64.

const (
	termRecord    = iota + 1 // kind | slot | protected, sticky, key, value, version, deadline, 0
	termOrder                // kind, key, stamp, used again, 0…
	termSlot                 // kind | slot, version counter, 0…
	termGroup                // kind, max bytes with the policy of eviction, time, stamp count, sessions opened, 0
	termSession              // kind, id, ttl, deadline, floor, owner
	termAnswer               // kind, session, sequence, encoded result, 0…
	termTxn                  // kind, key of the transaction's record, encoded record, 0…
	termOwnership            // kind | open, cleared, follows, from, copy, split, both sets of slots
	termComing               // kind, restore, number of refills, digest of the records to come, 0…
	termEnded                // kind | outcome, both halves of a transaction's id, time, 0, 0
	termRules                // kind, encoded rules, both bounds of the unclassified stamps, 0, 0
)

// salts are odd numbers with irregular bits. They come from wyhash.
const (
	salt0 = 0xa0761d6478bd642f
	salt1 = 0xe7037ed1a0b428db
	salt2 = 0x8ebc6af09c88c6e3
	salt3 = 0x589965cc75374cc3
)

// term combines six words into one. A write changes eight terms, so this must be fast.
func term(a, b, c, d, e, f uint64) uint64 {
	h := fold(a^salt0, b^salt1)
	h = fold(c^h, d^salt2)
	h = fold(e^h, f^salt3)
	return fold(h^salt1, salt0)
}

// fold multiplies two words, and combines both halves of the product.
func fold(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	return high ^ low
}

// itemTerms returns the terms of a record and of its place in the order of use. key and value are hashes.
func itemTerms(slot uint16, key, value uint64, it lru.Item) uint64 {
	head := termRecord | uint64(slot)<<8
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
	return term(head, key, value, it.Version, uint64(it.Deadline), 0) + orderTerm(key, it)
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
	return term(termOrder, key, it.Stamp, used, 0, 0)
}

// slotTerm returns the term of a slot's version. It is 0 if the slot was never written.
func slotTerm(slot uint16, version uint64) uint64 {
	if version == 0 {
		return 0
	}
	return term(termSlot|uint64(slot)<<8, version, 0, 0, 0, 0)
}

func groupTerm(s op.GroupSettings, time int64, stamp, opened uint64) uint64 {
	return term(termGroup, uint64(s.Packed()), uint64(time), stamp, opened, s.Epoch)
}

// rulesTerm is 0 for a group without rules and unclassified records.
func rulesTerm(rules uint64, unclassified lru.Stamps) uint64 {
	if rules == 0 && unclassified == (lru.Stamps{}) {
		return 0
	}
	return term(termRules, rules, unclassified.After, unclassified.Through, 0, 0)
}
