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
