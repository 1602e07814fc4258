// Package keylist tells quickly that a list has no key twice.
//
// Invariant: a repeated key is never missed. Only the opposite mistake is possible.
package keylist

import (
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// mostProbes bounds the search for a free place, so keys that were chosen to collide cost no more than others.
const mostProbes = 128

// MayRepeat returns false only if all n keys differ. It compares their hashes, which is much cheaper than a map of them.
func MayRepeat(n int, keyAt func(i int) []byte) bool {
	if n < 2 {
		return false
	}
	seen := make(hashSet, 2<<bits.Len(uint(n)))
	for i := range n {
		added := seen.add(xxhash.Sum64(keyAt(i)))
		if !added {
			return true
		}
	}
	return false
}

// hashSet is a table with linear probing. Its length is a power of two, and 0 marks a free place.
type hashSet []uint64

// add returns false if the set has the hash, or no place for it.
func (s hashSet) add(hash uint64) bool {
	hash |= 1 << 63
	for probe := range uint64(mostProbes) {
		place := &s[(hash+probe)&uint64(len(s)-1)]
		switch *place {
		case 0:
			*place = hash
			return true
		case hash:
			return false
		}
	}
	return false
}
