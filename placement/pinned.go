package placement

import (
	"bytes"
	"slices"
)

// MaxPinned is how many keys can be pinned. Each node has the map with all of them.
const MaxPinned = 32

// PinnedKeys are the keys whose reads clients always spread over all nodes, ascending.
type PinnedKeys [][]byte

// WithPinned returns the map with another pinned key, or without one.
func (m Map) WithPinned(key []byte, end bool) (Map, error) {
	i, found := slices.BinarySearchFunc(m.Pinned, key, bytes.Compare)
	if found != end {
		return m, nil
	}
	next := m
	if next.Pinned = slices.Clone(m.Pinned); end {
		next.Pinned = slices.Delete(next.Pinned, i, i+1)
	} else {
		next.Pinned = slices.Insert(next.Pinned, i, slices.Clone(key))
	}
	next.Epoch++
	if err := next.Pinned.check(); err != nil {
		return m, err
	}
	return next, nil
}

// check wants keys that ascend, and not too many.
func (keys PinnedKeys) check() error {
	if len(keys) > MaxPinned {
		return refuse("pinned keys", "there are %d; there can be %d", len(keys), MaxPinned)
	}
	for i, key := range keys {
		if len(key) == 0 || i > 0 && bytes.Compare(keys[i-1], key) >= 0 {
			return refuse("pinned keys", "do not ascend")
		}
	}
	return nil
}
