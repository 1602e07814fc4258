package lru

// Policy says which items go first when memory is needed. The numbers are part of snapshots.
type Policy uint8

const (
	// LRU is the least recently used item.
	LRU Policy = iota
	// S3FIFO is the oldest item that was not used again since it came, as long as these have more than a tenth of
	// the bytes. Otherwise it is the oldest of the others. So items that are asked for only once do not displace
	// the others. See also [Trace]. (Yang, Zhang, Qiu, Yue, Rashmi: SOSP 2023.)
	S3FIFO
	// TTL is the item that expires first.
	TTL
)

// newShare: items that were not used again may have one in so many bytes.
const newShare = 10

// VictimOf returns the item of a partition to evict next. It is a sticky one if these have more bytes than the others. Items with
// stamps over began come last. Under TTL, only the first of them is passed over.
func (c *Cache) VictimOf(partition int, p Policy, began uint64) (Ref, bool) {
	return c.refIfAny(c.victim(&c.partitions[partition], p, began, allItems))
}

// scope says which items of a partition that separates volatile ones can be the victim.
type scope uint8

const (
	allItems scope = iota
	volatileItems
	scopes // their number
)

// candidate is the oldest node of a list or of a pair of lists, with the bytes of all their nodes.
type candidate struct {
	oldest uint32
	bytes  int64
}

type candidates struct{ plain, used, sticky candidate }

func (c *Cache) candidates(p *partition, among scope) candidates {
	v := &p.volatile
	if p.separated && among == volatileItems {
		return candidates{v.plain.candidate(), v.used.candidate(), v.sticky.candidate()}
	}
	return candidates{c.merged(&p.plain, &v.plain), c.merged(&p.used, &v.used), c.merged(&p.sticky, &v.sticky)}
}

func (o *order) candidate() candidate { return candidate{o.oldest, o.bytes} }

func (c *Cache) merged(a, b *order) candidate {
	oldest := a.oldest
	if b.oldest != 0 && (oldest == 0 || c.stampOf(b.oldest) < c.stampOf(oldest)) {
		oldest = b.oldest
	}
	return candidate{oldest, a.bytes + b.bytes}
}

func (c *Cache) victim(from *partition, p Policy, began uint64, among scope) uint32 {
	if e := from.deadlines; p == TTL && e != nil && e.length > 0 {
		if first := e.heap.at(0).node; c.stampOf(first) <= began {
			return first
		}
		return e.heap.at(c.firstBelow(e, 0)).node
	}
	of := c.candidates(from, among)
	switch other, sticky := c.leastUsed(&of, p, began), of.sticky.oldest; {
	case sticky == 0:
		return other
	case other == 0 || c.stampOf(other) > began:
		return sticky
	case c.stampOf(sticky) > began || of.sticky.bytes <= of.plain.bytes+of.used.bytes:
		return other
	default:
		return sticky
	}
}

// leastUsed chooses among the items that are not sticky.
func (c *Cache) leastUsed(of *candidates, p Policy, began uint64) uint32 {
	fresh, used := of.plain.oldest, of.used.oldest
	if fresh == 0 || used == 0 {
		return max(fresh, used)
	}
	a, b := c.stampOf(fresh), c.stampOf(used)
	prefersUsed := b < a
	if p == S3FIFO && max(a, b) <= began {
		prefersUsed = of.plain.bytes <= (of.plain.bytes+of.used.bytes)/newShare
	}
	if prefersUsed {
		return used
	}
	return fresh
}

func (c *Cache) stampOf(n uint32) uint64 { return c.nodes.at(n).moved() }
