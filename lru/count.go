package lru

import "sync/atomic"

// CountKeys adds 1 to n for each key that the cache looks up, adds, removes or lists from now on. It is for tests of what a command costs,
// and counts as a write. Each of these steps hashes its key, so a cache that does not count pays nothing.
func (c *Cache) CountKeys(n *atomic.Int64) {
	hash := c.hash
	c.hash = func(key []byte) uint64 {
		n.Add(1)
		return hash(key)
	}
}
