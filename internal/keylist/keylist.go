// Package keylist tells quickly that a list has no key twice.
package keylist

import (
	"slices"

	"github.com/cespare/xxhash/v2"
)

// MayRepeat returns false only if all n keys differ. It compares their hashes, which is much cheaper than a map of them.
func MayRepeat(n int, keyAt func(i int) []byte) bool {
	hashes := make([]uint64, n)
	for i := range hashes {
		hashes[i] = xxhash.Sum64(keyAt(i))
	}
	slices.Sort(hashes)
	return len(slices.Compact(hashes)) < n
}
