package lru

import (
	"slices"

	"github.com/ringraft/ringraft/internal/sys/prefetch"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Place is where an item is, or would be.
type Place struct {
	Slot uint16
	Key  []byte
}

// warmTogether is how many items Warm looks for side by side: more than the loads that a
// processor has under way at a time, few enough for its nearest cache.
const warmTogether = 32

// mostWarmed is how many items fit into the processor's second cache, with all that leads to them.
const mostWarmed = 1024

// Warm reads what a change of the items at these places will read and write, and changes
// nothing but what Seek finds sooner. It is for the one who writes. On its way to an item
// a change waits for memory five times, and once more to move the mark in the order of
// use. As in [Fetch], these waits overlap.
func (c *Cache) Warm(places []Place) {
	c.warmed = warmed{guesses: reuse.Empty(c.warmed.guesses)}
	if len(places) < 2 {
		return
	}
	p := &c.partitions[0]
	mark := p.plain.mark
	if p.volatile.plain.length > p.plain.length {
		mark = p.volatile.plain.mark
	}
	for part := range slices.Chunk(places[:min(len(places), mostWarmed)], warmTogether) {
		mark = c.warm(part, mark)
	}
}

// warm returns how far the changes may move the mark.
func (c *Cache) warm(places []Place, mark uint32) uint32 {
	var together [warmTogether]Search
	searches := together[:len(places)]
	for i, p := range places {
		searches[i].Begin(c, p.Slot, p.Key)
	}
	approach(searches)
	for i := range searches {
		s := &searches[i]
		if s.node != nil && s.node.listed() { // its neighbours in the list change with it
			prefetch.Value(c.nodes.at(s.node.older))
			prefetch.Value(c.nodes.at(s.node.younger))
		}
		s.fetchCell()
		mark = c.nodes.at(mark).younger // a change moves it one node on, or not
		c.warmed.guesses = append(c.warmed.guesses, guess{s.hash, s.found})
	}
	return mark
}

// warmNext prefetches the next two items once more. The changes since Warm have pushed them out of the nearest cache and the TLB.
func (c *Cache) warmNext() {
	ahead := c.warmed.guesses[c.warmed.next:]
	if len(ahead) < 2 {
		return
	}
	if c.holds(ahead[1].node) {
		prefetch.Value(c.nodes.at(ahead[1].node))
	}
	if c.holds(ahead[0].node) {
		cell := c.cell(c.nodes.at(ahead[0].node))
		prefetch.Slice(cell[:min(len(cell), fetchBytes)])
	}
}

// holds reports whether a node has an item.
func (c *Cache) holds(node uint32) bool { return node != 0 && c.numbers.inUse(node) }

// warmed is what the last Warm has found, in the order of its places.
type warmed struct {
	guesses []guess
	next    int
}

// guess is the node that a key probably has, or 0.
type guess struct {
	hash uint64
	node uint32
}

// warmedAhead is how many places on recall looks: the changes come in the order of the
// places, but some never come.
const warmedAhead = 4

// recall returns the guess for a key if it is the last or among the next ones, or 0.
func (w *warmed) recall(hash uint64) (node uint32) {
	for i := w.next; i < min(w.next+warmedAhead, len(w.guesses)); i++ {
		if w.guesses[i].hash == hash {
			w.next = i + 1
			return w.guesses[i].node
		}
	}
	if w.next > 0 && w.guesses[w.next-1].hash == hash {
		return w.guesses[w.next-1].node
	}
	return 0
}

// fetchKeys gets the keys of nodes. Each step is a short loop over all of them, so that their cache misses overlap.
func (c *Cache) fetchKeys(nodes []uint32, keys *[warmTogether][]byte) {
	var copies [warmTogether]node
	for i, n := range nodes {
		copies[i] = *c.nodes.at(n)
	}
	for i := range nodes {
		keys[i] = c.cell(&copies[i])
	}
	for i := range nodes {
		keys[i] = keyIn(keys[i])
	}
}
