package forecast

import "container/heap"

// This file simulates the eviction of one group at one size. It has the LRU order, quotas, TTLs, and the default policy's preference
// for keys with a TTL. It does not count the keys that cannot be evicted: their real bytes are taken off the limits.

// volatileShare is as in the state machine: keys without a TTL are spared while those with one have over a quarter of the limit.
const volatileShare = 4

// An item is in two pools, each with its own limit.
const (
	groupPool = iota
	rulePool
)

// item is a key in one simulated cache.
type item struct {
	key       *key // nil while the cache lacks it
	links     [2]struct{ older, newer *item }
	deadline  int64
	stamp     uint64 // of its last use
	heapIndex int32  // valid if it has a deadline
	spared    bool
}

type list struct{ oldest, newest *item }

// pool has the evictable items of the group, or of one rule.
type pool struct {
	level          int   // groupPool or rulePool
	limit          int64 // 0 is none
	kept           int64 // bytes that cannot be evicted
	bytes          int64
	volatile       int64 // the part of bytes with a deadline
	unseen         int64 // bytes of spared keys from before the model's start. They are not in bytes, and older than all items
	normal, spared list
}

func (p *pool) listOf(it *item) *list {
	if it.spared {
		return &p.spared
	}
	return &p.normal
}

func (p *pool) push(it *item) {
	l := p.listOf(it)
	it.links[p.level].older = l.newest
	it.links[p.level].newer = nil
	if l.newest == nil {
		l.oldest = it
	} else {
		l.newest.links[p.level].newer = it
	}
	l.newest = it
}

func (p *pool) unlink(it *item) {
	l := p.listOf(it)
	link := it.links[p.level]
	if link.older == nil {
		l.oldest = link.newer
	} else {
		link.older.links[p.level].newer = link.newer
	}
	if link.newer == nil {
		l.newest = link.older
	} else {
		link.newer.links[p.level].older = link.older
	}
}

func (p *pool) excess() int64 {
	if p.limit == 0 {
		return 0
	}
	return p.kept + p.unseen + p.bytes - p.limit
}

// victim returns nil if the pool is empty, or if unseen keys go first.
func (p *pool) victim() *item {
	normal, spared := p.normal.oldest, p.spared.oldest
	switch {
	case p.volatile > p.limit/volatileShare:
		return normal
	case p.unseen > 0:
		return nil
	case normal == nil || spared != nil && spared.stamp < normal.stamp:
		return spared
	}
	return normal
}

type cache struct {
	group     pool
	rules     []pool
	deadlines deadlineHeap
	stamp     uint64
	dropped   func(k *key, evicted bool) // called after an eviction or an expiry
}

// insert adds an item that the cache lacks. It does not evict.
func (c *cache) insert(it *item, k *key, deadline int64, spared bool) {
	*it = item{key: k, deadline: deadline, spared: spared}
	if deadline != 0 {
		heap.Push(&c.deadlines, it)
	}
	c.push(it)
	c.grow(it, k.cost)
}

func (c *cache) remove(it *item) {
	if it.key == nil {
		return
	}
	if it.deadline != 0 {
		heap.Remove(&c.deadlines, int(it.heapIndex))
	}
	c.unlink(it)
	c.grow(it, -it.key.cost)
	*it = item{}
}

func (c *cache) use(it *item) {
	c.unlink(it)
	c.push(it)
}

func (c *cache) push(it *item) {
	c.stamp++
	it.stamp = c.stamp
	if it.key.evictable {
		c.group.push(it)
		c.rules[it.key.rule].push(it)
	}
}

func (c *cache) unlink(it *item) {
	if it.key.evictable {
		c.group.unlink(it)
		c.rules[it.key.rule].unlink(it)
	}
}

func (c *cache) grow(it *item, bytes int64) {
	if it.key == nil || !it.key.evictable {
		return
	}
	for _, p := range [...]*pool{&c.group, &c.rules[it.key.rule]} {
		p.bytes += bytes
		if it.deadline != 0 {
			p.volatile += bytes
		}
	}
}

// growUnseen stops at 0.
func (c *cache) growUnseen(rule int, bytes int64) {
	bytes = max(bytes, -c.rules[rule].unseen)
	c.rules[rule].unseen += bytes
	c.group.unseen += bytes
}

func (c *cache) expire(now int64) {
	for len(c.deadlines) > 0 && c.deadlines[0].deadline <= now {
		it := c.deadlines[0].item
		k := it.key
		c.remove(it)
		c.dropped(k, false)
	}
}

// evict keeps a rule within its quota, and then the group within its limit.
func (c *cache) evict(rule int) {
	c.evictFrom(&c.rules[rule], rule)
	c.evictFrom(&c.group, rule)
}

// evictFrom takes unseen keys from the given rule first.
func (c *cache) evictFrom(p *pool, rule int) {
	for p.excess() > 0 {
		it := p.victim()
		switch {
		case it != nil:
			k := it.key
			c.remove(it)
			c.dropped(k, true)
		case p.unseen == 0:
			return
		case c.rules[rule].unseen > 0:
			c.growUnseen(rule, -p.excess())
		default:
			rule = (rule + 1) % len(c.rules)
		}
	}
}

// deadlineHeap implements [heap.Interface]. It has copies of the deadlines, so that a comparison need not fetch the items.
type deadlineHeap []expiry

type expiry struct {
	deadline int64
	item     *item
}

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return h[i].deadline < h[j].deadline }

func (h deadlineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].item.heapIndex = int32(i)
	h[j].item.heapIndex = int32(j)
}

func (h *deadlineHeap) Push(x any) {
	it := x.(*item)
	it.heapIndex = int32(len(*h))
	*h = append(*h, expiry{it.deadline, it})
}

func (h *deadlineHeap) Pop() any {
	last := len(*h) - 1
	it := (*h)[last].item
	(*h)[last] = expiry{}
	*h = (*h)[:last]
	return it
}
