package lru

// These are shorter ways to the pages of collections, of which one command reads and changes several.

// Value is [Cache.Get] for the value alone. It returns nil if there is no item.
func (c *Cache) Value(slot uint16, key []byte) []byte {
	i := c.find(slot, key)
	if i == 0 {
		return nil
	}
	n := c.nodes.at(i)
	end := cellHead + n.bytes()
	return c.cell(n)[cellHead+len(key) : end : end]
}

// Replace is [Cache.Put] for the item that Item has found, if only its value and version change. The value has at most [Lasting] bytes.
// Replace returns the new stamp, and ends the search.
//
// Deprecated: Use [Cache.Seek] and [Cache.Put].
func (s *Search) Replace(value []byte, version uint64) (stamp uint64) {
	c := s.cache
	c.detach(s.found)
	if len(s.key)+len(value) == s.node.bytes() {
		copy(s.cell[cellHead+len(s.key):], value)
	} else {
		c.rewrite(s.found, value)
	}
	c.setVersion(s.found, version)
	c.stamp++
	s.node.setMoved(c.stamp)
	c.attach(s.found)
	return c.stamp
}
