package lru

// The next victim of the whole cache is the least recently used among the victims of all partitions. A tournament tree finds it, so an
// eviction costs the logarithm of their number. A change only marks its partition as stale, and the next search ranks that again.

// ranking orders the partitions by their victims.
type ranking struct {
	trees [scopes]tournament // nil before the first search
	stale []int              // the partitions whose entrants may be out of date

	// These are of the last search.
	began    uint64
	revision uint64
}

// tournament has a leaf for each partition in its second half. Element i of the first half is the colder of 2i and 2i+1.
type tournament []entrant

type entrant struct {
	stamp     uint64 // of its victim; 0 is none
	partition int
}

func (t tournament) set(partition int, e entrant) {
	i := len(t)/2 + partition
	for i > 0 && t[i] != e {
		t[i] = e
		rival := t[i^1]
		if e.stamp == 0 || rival.stamp != 0 && rival.stamp < e.stamp {
			e = rival
		}
		i /= 2
	}
}

// Coldest returns the partition whose next victim was used least recently. It is 0 if nothing can be evicted. Only the writer may call it.
func (c *Cache) Coldest(began uint64) (partition int) { return c.coldest(began, allItems) }

func (c *Cache) coldest(began uint64, among scope) (partition int) {
	if len(c.partitions) == 1 {
		return 0
	}
	c.beginRanking(began)
	stale := c.ranking.stale
	kept := 0
	for _, number := range stale {
		c.rank(number, began)
		p := &c.partitions[number]
		p.stale = p.newest > began // its victim depends on began
		if p.stale {
			stale[kept] = number
			kept++
		}
	}
	c.ranking.stale = stale[:kept]
	return c.ranking.trees[among][1].partition
}

// beginRanking marks all partitions if the victims of unchanged ones may differ from the last search.
func (c *Cache) beginRanking(began uint64) {
	r := &c.ranking
	if r.trees[allItems] == nil {
		for among := range scopes {
			r.trees[among] = make(tournament, 2*len(c.partitions))
		}
	}
	revision := c.classifier.Revision()
	if revision != r.revision || began < r.began {
		for number := range c.partitions {
			c.markStale(number)
		}
	}
	r.revision = revision
	r.began = began
}

func (c *Cache) rank(number int, began uint64) {
	policy := c.classifier.Policy(number)
	for among := range scopes {
		var e entrant
		if n := c.victim(&c.partitions[number], policy, began, among); n != 0 {
			e = entrant{c.stampOf(n), number}
		}
		c.ranking.trees[among].set(number, e)
	}
}

func (c *Cache) markStale(number int) {
	p := &c.partitions[number]
	if !p.stale {
		p.stale = true
		c.ranking.stale = append(c.ranking.stale, number)
	}
}
