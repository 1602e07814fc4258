package digest

import "math/bits"

// These are the kinds of facts, each with the six words of its term.
const (
	Record    = iota + 1 // kind | slot | protected, sticky, key, value, version, deadline, 0
	Order                // kind, key, stamp, used again, 0…
	Slot                 // kind | slot, version counter, 0…
	Group                // kind, max bytes with the policy of eviction, time, stamp count, sessions opened, 0
	Session              // kind, id, ttl, deadline, floor, owner
	Answer               // kind, session, sequence, encoded result, 0…
	Txn                  // kind, key of the transaction's record, encoded record, 0…
	Ownership            // kind | open, cleared, follows, from, copy, split, both sets of slots
	Staged               // kind, restore, number of refills, digest of the staged records, 0…
	Ended                // kind | outcome, both halves of a transaction's id, time, 0, 0
	Rules                // kind, encoded rules, both bounds of the unclassified stamps, 0, 0
)

// salts are odd numbers with irregular bits. They come from wyhash.
const (
	salt0 = 0xa0761d6478bd642f
	salt1 = 0xe7037ed1a0b428db
	salt2 = 0x8ebc6af09c88c6e3
	salt3 = 0x589965cc75374cc3
)

// Term combines six words into one. A write changes eight terms, so this must be fast.
func Term(a, b, c, d, e, f uint64) uint64 {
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
