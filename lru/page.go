package lru

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
)

// Slots returns the slots that have items, ascending. The cache must not change during the
// iteration.
func (c *Cache) Slots() iter.Seq[uint16] {
	return func(yield func(uint16) bool) {
		for slot := range c.slots {
			if !c.slots[slot].empty() && !yield(uint16(slot)) {
				return
			}
		}
	}
}

// Rank returns where a key stands in its slot, for [Cache.Walk]. Keys may share a rank.
func (c *Cache) Rank(key []byte) uint64 { return c.hash(key) }

// Walk visits the items of a slot whose ranks are from or higher, those of lower ranks
// first. It stops once what it has visited has so many logical bytes, at the end of the
// leaf of its table that it is in, and returns the lowest rank that it has not come to; 0,
// when it has come to all. The cache must not change during a walk, but may before the
// next one. The order within a leaf, and where a leaf ends, differ between replicas.
func (c *Cache) Walk(slot uint16, from uint64, bytes int64, visit func(Ref)) (next uint64) {
	d := c.directory(slot)
	if d == nil {
		return 0
	}
	for next = from; ; {
		head := c.leaves.at(d.leaf(next))
		merged := next > head.first() // with a leaf that has been visited
		for n := range c.chain(head) {
			if !merged || c.hash(c.key(n)) >= next {
				visit(c.ref(n))
				bytes -= c.nodes.at(n).cost()
			}
		}
		if next = head.end(); next == 0 || bytes <= 0 {
			return next
		}
	}
}

// place is a node with what orders it in its slot.
type place struct {
	hash uint64
	key  []byte
	node uint32
}

func byHash(a, b place) int {
	if a.hash != b.hash {
		return cmp.Compare(a.hash, b.hash)
	}
	return bytes.Compare(a.key, b.key)
}

// chain returns the nodes of a leaf and of those behind it.
func (c *Cache) chain(l *leaf) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for {
			for _, n := range l.nodes[:l.length] {
				if !yield(n) {
					return
				}
			}
			if l.next == 0 {
				return
			}
			l = c.leaves.at(l.next)
		}
	}
}

// Page returns items of a slot whose keys start with prefix, limit of them at most and one at
// least: those of kinds up to [OwnKinds] or, with others, all the rest. The keys of a slot have an
// order, which is the same on all replicas; the page holds those that come after the key after,
// which need not be there. An empty after is before all, and an empty key is on no page. To go on,
// ask for what comes after next; without it there is no more.
//
// It ends with the items of the leaf of its table in which it has looked at look of them,
// so a page may have fewer than limit and still a next; looked tells at how many it has.
// Its time is in proportion to that. Where a leaf ends differs between replicas.
func (c *Cache) Page(slot uint16, others bool, after, prefix []byte, limit, look int) (page []Ref, next []byte, looked int) {
	d := c.directory(slot)
	if d == nil {
		return nil, nil, 0
	}
	start := place{key: after}
	if len(after) > 0 {
		start.hash = c.hash(after)
	}
	limit = max(limit, 1)
	unwanted := func(p place) bool {
		return (c.nodes.at(p.node).kind() > OwnKinds) != others || !bytes.HasPrefix(p.key, prefix)
	}
	memory := make([]place, 0, len(leaf{}.nodes))
	first := int(start.hash >> (64 - d.depth))
	for at := first; at < d.entries(); {
		if len(next) > 0 && looked >= look {
			return page, c.lend(next), looked
		}
		head := c.leaves.at(d.at(at))
		if n := c.without(head, others); n > 0 && at > first && looked+n < look { // to sort them would take longer
			looked += n
			_, at = d.span(head.prefix, head.depth)
			continue
		}
		places := c.placesOf(memory, head)
		if all := len(places); (at > first || len(after) == 0) && looked+all < look { // the page can only end at a wanted key
			places = slices.DeleteFunc(places, unwanted)
			looked += all - len(places)
		}
		places = c.after(places, start)
		page = slices.Grow(page, min(len(places), limit-len(page)))
		for _, p := range places {
			looked++
			next = p.key
			if !unwanted(p) {
				page = append(page, c.ref(p.node))
			}
			if len(page) == limit {
				return page, c.lend(next), looked
			}
		}
		_, at = d.span(head.prefix, head.depth)
	}
	return page, nil, looked
}

// without returns how many items a leaf and those behind it have, 0 if one of them is of the kinds that a page is for.
func (c *Cache) without(head *leaf, others bool) (n int) {
	for item := range c.chain(head) {
		if (c.nodes.at(item).kind() > OwnKinds) == others {
			return 0
		}
		n++
	}
	return n
}

// placesOf appends the places of a leaf, and of those behind it, without their hashes.
func (c *Cache) placesOf(places []place, head *leaf) []place {
	for n := range c.chain(head) {
		places = append(places, place{key: c.key(n), node: n})
	}
	return places
}

// after returns the places that come after start, sorted.
func (c *Cache) after(places []place, start place) []place {
	for i := range places {
		places[i].hash = c.hash(places[i].key)
	}
	places = slices.DeleteFunc(places, func(p place) bool { return len(p.key) == 0 || byHash(start, p) >= 0 })
	slices.SortFunc(places, byHash)
	return places
}
