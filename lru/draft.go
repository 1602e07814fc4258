package lru

// A large value that grows or changes in parts is copied as seldom as possible. [Cache.Draft] returns memory for
// the new value, and [Cache.Put] keeps that memory. Some of it is free, for the next parts at the end.

// spareShare is which part of a draft's memory is free at most, one in so many bytes.
const spareShare = 8

// Draft returns memory for a new value of size bytes at key. It begins with value, which is what the cache, or
// the last Draft, has returned for the key. The rest is zeros. The caller may change it from the position from
// on, until Put has it.
func (c *Cache) Draft(slot uint16, key, value []byte, from, size int) []byte {
	if size <= Lasting {
		draft := make([]byte, size)
		copy(draft, value)
		return draft
	}
	if n := c.locate(slot, key); n != 0 && from >= len(value) && c.begins(n, value) {
		// Nobody has seen what is behind the value.
		start := cellHead + len(key)
		if cell := c.cell(c.nodes.at(n)); start+size <= len(cell) {
			clear(cell[start+len(value) : start+size])
			return cell[start : start+size : start+size]
		}
	}
	start := cellHead + len(key)
	c.draft = allocate(withSpare(start + size))
	copy(c.draft[start:], value)
	return c.draft[start : start+size : start+size]
}

// withSpare returns how many bytes to allocate for a draft. Go's rounding counts towards the free part.
func withSpare(bytes int) int {
	if bytes < pairedTo {
		return bytes
	}
	return (bytes + bytes/spareShare) / goPage * goPage
}

// begins reports whether value lies in the node's cell, and has at least the bytes of the node's value.
func (c *Cache) begins(i uint32, value []byte) bool {
	n := c.nodes.at(i)
	cell := c.cell(n)
	key := headOf(cell).keyLen()
	return n.bytes()-key > Lasting && len(value) >= n.bytes()-key && &value[0] == &cell[cellHead+key]
}

// drafted returns the cell that value lies in, if it is the last draft for a key of this length. Nobody gets it again.
func (c *Cache) drafted(key int, value []byte) (cell []byte) {
	if len(value) > Lasting && len(c.draft) > cellHead+key && &value[0] == &c.draft[cellHead+key] {
		cell, c.draft = c.draft, nil
	}
	return cell
}
