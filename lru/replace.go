package lru

import (
	"slices"

	"github.com/ringraft/ringraft/internal/sys/prefetch"
)

// These are shorter ways to the pages of collections, of which one command reads and changes several.

// Value is [Cache.Get] for the value alone. It returns nil if there is no item.
func (c *Cache) Value(slot uint16, key []byte) []byte {
	i := c.find(slot, key)
	if i == 0 {
		return nil
	}
	n := c.nodes.at(i)
	end := cellHead + n.bytes()
	return c.lend(c.cell(n)[cellHead+len(key) : end : end])
}

// AppendValues appends the [Cache.Value] of each key. As in [Fetch], the waits for memory overlap.
func (c *Cache) AppendValues(values [][]byte, slot uint16, keys [][]byte) [][]byte {
	for part := range slices.Chunk(keys, warmTogether) {
		var together [warmTogether]Search
		searches := together[:len(part)]
		for i, key := range part {
			searches[i].Begin(c, slot, key)
		}
		Fetch(searches)
		for i := range searches {
			it, _ := searches[i].Item()
			prefetch.Slice(it.Value[:min(len(it.Value), fineMax)])
			values = append(values, it.Value)
		}
	}
	return values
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
		c.rewrite(s.found, value, headOf(s.cell)&headCompressed != 0)
	}
	c.setVersion(s.found, version)
	c.stamp++
	s.node.setMoved(c.stamp)
	c.readMarks.clear(s.found)
	c.attach(s.found)
	return c.stamp
}
