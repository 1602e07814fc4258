package tree

// Prefetch walks down to the leaves of several keys, one level at a time. It calls load with the numbers of each level's pages before it
// reads any of them, so that their cache misses can overlap. numbers is memory for that, and is as long as keys.
func (t *Tree) Prefetch(keys [][]byte, numbers []uint64, load func(numbers []uint64)) {
	for depth := range t.levels {
		for i, key := range keys {
			parent := t.root
			if depth > 0 {
				parent = t.pages.Page(numbers[i])
			}
			_, numbers[i] = parent.under(key)
		}
		load(numbers)
	}
}

// GetPrefetched returns the value at a key, or nil. leaf is the number that Prefetch has left for that key.
func (t *Tree) GetPrefetched(leaf uint64, key []byte) []byte {
	r, _, found := page(t.pages.Page(leaf)).find(key)
	if !found {
		return nil
	}
	return r.value
}
