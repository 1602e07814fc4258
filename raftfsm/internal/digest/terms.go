package digest

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// A digest is the sum of terms, modulo 2^64. There is one term for each fact of a state. The order
// of the terms does not matter. A change subtracts the old term and adds the new one. So the digest
// is known at every index, without reading all records.
//
// A term is a hash of six words. The low byte of the first word says which kind of fact it is.
// Keys, values and results are represented by their xxhash64.

// ItemTerms returns the terms of a record and of its place in the order of use. key and value are hashes.
func ItemTerms(slot uint16, key, value uint64, it lru.Item) uint64 {
	head := Record | uint64(slot)<<8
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
	if it.Compressed {
		head |= 1 << 36
	}
	return Term(head, key, value, it.Version, uint64(it.Deadline), 0) + OrderTerm(key, it)
}

// OrderTerm returns the term of a record's place in the order of use. key is the hash of its key.
func OrderTerm(key uint64, it lru.Item) uint64 {
	var used uint64
	if it.Used {
		used = 1
	}
	return Term(Order, key, it.Stamp, used, 0, 0)
}

// SlotTerm returns the term of a slot's version. It is 0 if the slot was never written.
func SlotTerm(slot uint16, version uint64) uint64 {
	if version == 0 {
		return 0
	}
	return Term(Slot|uint64(slot)<<8, version, 0, 0, 0, 0)
}

// GroupTerm returns the term of the settings, the time and the counters of a group.
func GroupTerm(s op.GroupSettings, time int64, stamp, opened uint64) uint64 {
	return Term(Group, uint64(s.Packed()), uint64(time), stamp, opened, s.Epoch)
}

// RulesTerm is 0 for a group without rules and unclassified records.
func RulesTerm(rules uint64, unclassified lru.Stamps) uint64 {
	if rules == 0 && unclassified == (lru.Stamps{}) {
		return 0
	}
	return Term(Rules, rules, unclassified.After, unclassified.Through, 0, 0)
}
