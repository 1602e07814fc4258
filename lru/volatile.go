package lru

// A partition can list its volatile items, those with a deadline, apart from the others. The caller can then evict them first.
// [Cache.VictimOf] still takes each pair of lists as one. See docs/decisions/0095-eviction-rules.md.

// VolatileVictimOf is [Cache.VictimOf] with the partition's own policy. If the partition separates its volatile items, it considers
// only these.
func (c *Cache) VolatileVictimOf(partition int, began uint64) (Ref, bool) {
	return c.refIfAny(c.victim(&c.partitions[partition], c.classifier.Policy(partition), began, volatileItems))
}

// ColdestVolatile is [Cache.Coldest] for [Cache.VolatileVictimOf].
func (c *Cache) ColdestVolatile(began uint64) (partition int) { return c.coldest(began, volatileItems) }

// minorShare: a list is minor if its twin has over so many times its bytes.
const minorShare = 64

// mayHaveTwin reports whether the twin of the node's list may have items. It saves most reads a call of the classifier.
func (c *Cache) mayHaveTwin(n *node) bool {
	switch p := &c.partitions[0]; {
	case !c.separated:
		return false
	case len(c.partitions) > 1:
		return true
	case n.has(flagExpires):
		return p.of(n).length > 0
	default:
		return p.volatile.of(n).length > 0
	}
}

// oldBesideTwin reports whether a classified node is old.
func (c *Cache) oldBesideTwin(n *node) bool {
	if !n.listed() || n.kind() == EventKind {
		return n.is(flagOld)
	}
	number, evictable := c.classifier.Classify(keyIn(c.cell(n)), n.kind(), n.is(flagProtected), n.has(flagExpires))
	if !evictable {
		return false
	}
	p := &c.partitions[number]
	if p.separated && n.has(flagExpires) {
		return c.oldInPair(n, p.volatile.of(n), p.of(n))
	}
	return c.oldInPair(n, p.of(n), p.volatile.of(n))
}

// oldInPair reports whether a node of the list own is old.
//
// The youngest node of one list can be older than all of its twin, so the twin's mark counts too. The mark of a minor list does not
// count: a few busy items would make each other old at every read. But items of other kinds than 0 may stand for more than their bytes.
func (c *Cache) oldInPair(n *node, own, twin *order) bool {
	marked := n.is(flagOld) && (own.bytes >= twin.bytes/minorShare || n.kind() != 0)
	if marked {
		return true
	}
	return twin.mark != 0 && twin.bytes >= own.bytes/minorShare && n.moved() < c.stampOf(twin.mark)
}
