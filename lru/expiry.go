package lru

import "bytes"

// expiry is a heap of the nodes with a deadline, in which each has up to heapFan below
// it. Slot and key break ties, so that the order of expiry does not depend on the order
// in which the heap was built. The methods that need slot and key are the cache's.
type expiry struct {
	heap   vector[due]
	length uint32
	places *sparse // of each node in the heap
}

const heapFan = 4

// due is a node's deadline, which is kept nowhere else.
type due struct {
	deadline int64
	node     uint32
	slot     uint16 // of the node. The writes of one entry have the same deadline, so ties are usual
}

func (c *Cache) dueOf(n uint32, deadline int64) due {
	return due{deadline, n, headOf(c.cell(c.nodes.at(n))).slot()}
}

// put gives a node its place.
func (e *expiry) put(at uint32, d due) {
	*e.heap.at(at) = d
	e.places.set(d.node, at)
}

// rename gives the place of the node from to its copy, the node to.
func (e *expiry) rename(from, to uint32) {
	at := e.places.get(from)
	d := *e.heap.at(at)
	d.node = to
	e.put(at, d)
}

// deadline returns when the node ends, 0 if never.
func (c *Cache) deadline(n uint32) int64 {
	if !c.nodes.at(n).has(flagExpires) {
		return 0
	}
	return c.expiry.deadline(n)
}

// deadline returns that of a node in the heap.
func (e *expiry) deadline(n uint32) int64 { return e.heap.at(e.places.get(n)).deadline }

// setDeadline changes a node's deadline, and with it whether and where it is in the heap.
func (c *Cache) setDeadline(n uint32, deadline int64) {
	switch before := c.deadline(n); {
	case before == deadline:
	case before == 0:
		c.nodes.at(n).mark(flagExpires, true)
		c.pushDue(&c.expiry, c.dueOf(n, deadline))
	case deadline == 0:
		c.nodes.at(n).mark(flagExpires, false)
		c.removeDue(&c.expiry, n)
	default:
		c.putDue(&c.expiry, c.expiry.places.get(n), c.dueOf(n, deadline))
	}
}

// pushDue puts a node into a heap.
func (c *Cache) pushDue(e *expiry, d due) {
	e.length++
	e.heap.fit(e.length)
	c.putDue(e, e.length-1, d)
}

// removeDue takes a node out of a heap.
func (c *Cache) removeDue(e *expiry, n uint32) {
	at := e.places.get(n)
	e.length--
	if at != e.length {
		c.putDue(e, at, *e.heap.at(e.length))
	}
	e.heap.fit(e.length)
}

// putDue puts d where it belongs, given that the place at is free: what ends later moves
// down to make way, or what ends earlier up.
func (c *Cache) putDue(e *expiry, at uint32, d due) {
	for at > 0 {
		above := *e.heap.at((at - 1) / heapFan)
		if !c.endsBefore(d, above) {
			break
		}
		e.put(at, above)
		at = (at - 1) / heapFan
	}
	for {
		next := c.firstBelow(e, at)
		if next == 0 || !c.endsBefore(*e.heap.at(next), d) {
			break
		}
		e.put(at, *e.heap.at(next))
		at = next
	}
	e.put(at, d)
}

// firstBelow returns the place below at that ends first, 0 if there is none.
func (c *Cache) firstBelow(e *expiry, at uint32) uint32 {
	low := uint64(at)*heapFan + 1
	high := min(low+heapFan, uint64(e.length))
	if low >= high {
		return 0
	}
	first := uint32(low)
	for i := first + 1; i < uint32(high); i++ {
		if c.endsBefore(*e.heap.at(i), *e.heap.at(first)) {
			first = i
		}
	}
	return first
}

// endsBefore is a total order, by deadline, slot and key.
func (c *Cache) endsBefore(a, b due) bool {
	if a.deadline != b.deadline {
		return a.deadline < b.deadline
	}
	if a.slot != b.slot {
		return a.slot < b.slot
	}
	return bytes.Compare(c.key(a.node), c.key(b.node)) < 0
}

// sparse is a number for some of the nodes, in chunks of which only those are there that
// have one.
type sparse struct {
	chunks []*[chunkLen]uint32
	there  int64 // chunks
}

func (s *sparse) get(i uint32) uint32 { return *s.at(i) }

func (s *sparse) at(i uint32) *uint32 { return &s.chunks[i/chunkLen][i%chunkLen] }

// find is get for a node that may have none. It returns 0 then.
func (s *sparse) find(i uint32) uint32 {
	if int(i/chunkLen) >= len(s.chunks) || s.chunks[i/chunkLen] == nil {
		return 0
	}
	return s.get(i)
}

func (s *sparse) set(i, x uint32) {
	if missing := int(i/chunkLen) + 1 - len(s.chunks); missing > 0 {
		s.chunks = append(s.chunks, make([]*[chunkLen]uint32, missing)...)
	}
	chunk := &s.chunks[i/chunkLen]
	if *chunk == nil {
		*chunk = new([chunkLen]uint32)
		s.there++
	}
	(*chunk)[i%chunkLen] = x
}

// cut lets go of chunks that are for nodes from length on only.
func (s *sparse) cut(length uint32) {
	for need := int(length/chunkLen) + 1; len(s.chunks) > need; {
		last := len(s.chunks) - 1
		if s.chunks[last] != nil {
			s.there--
		}
		s.chunks[last] = nil
		s.chunks = s.chunks[:last]
	}
}

// held returns for how many nodes there is room.
func (s *sparse) held() int64 { return s.there * chunkLen }
