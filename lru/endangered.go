package lru

// An item is endangered if it was read since it last moved, and the next evictions could reach it. Each list counts by itself, since
// a policy may take all its victims from one.

// Reach is how far evictions may go. They end at the first of both bounds.
type Reach struct {
	Bytes int64
	Items int
}

func (r Reach) ended() bool { return r.Bytes <= 0 || r.Items <= 0 }

const listsOfPartition = 6

func (p *partition) allLists() [listsOfPartition]*order {
	return [...]*order{&p.volatile.plain, &p.volatile.used, &p.volatile.sticky, &p.plain, &p.used, &p.sticky}
}

// CollectEndangered offers the endangered keys until take refuses one, even those that were collected before. all is the reach of
// evictions from any partition, and own that of one partition's quota. It needs only the read lock.
func (c *Cache) CollectEndangered(all Reach, own func(partition int) Reach, take func(key []byte) bool) {
	// Among partitions of one policy, the oldest items go first. So once a list has enough victims, others are safe beyond their stamps.
	var plainHorizons, separatedHorizons [TTL][listsOfPartition]uint64
	for number := range c.partitions {
		p := &c.partitions[number]
		policy := c.classifier.Policy(number)
		if policy == TTL {
			continue
		}
		horizons := &plainHorizons[policy]
		if p.separated {
			horizons = &separatedHorizons[policy]
		}
		quota := own(number)
		for i, list := range p.allLists() {
			c.collectFrom(list, all, quota, &horizons[i], take)
		}
	}
}

// collectFrom walks from the old end of a list. Evictions from any partition do not pass the stamp horizon, unless that is 0.
func (c *Cache) collectFrom(list *order, all, own Reach, horizon *uint64, take func(key []byte) bool) {
	for i := list.oldest; i != 0; i = c.nodes.at(i).younger {
		n := c.nodes.at(i)
		safe := *horizon != 0 && n.moved() >= *horizon
		if !safe && all.ended() {
			*horizon = n.moved()
			safe = true
		}
		if safe && own.ended() {
			return
		}
		if c.readMarks.of(i) == 0 {
			all = Reach{all.Bytes - n.cost(), all.Items - 1}
			own = Reach{own.Bytes - n.cost(), own.Items - 1}
			continue
		}
		taken := take(c.key(i))
		if !taken {
			return
		}
		c.readMarks.add(i, collected)
	}
}
