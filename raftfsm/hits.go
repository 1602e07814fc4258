package raftfsm

// hitCounts collects the hits and misses of one reader. It adds them to their partition in one step, since all readers share that.
type hitCounts struct {
	partition    *traffic
	hits, misses int64
}

func (c *hitCounts) note(partition *traffic, hit bool) {
	if c.partition != partition {
		c.flush()
		c.partition = partition
	}
	if hit {
		c.hits++
	} else {
		c.misses++
	}
}

func (c *hitCounts) flush() {
	if c.partition == nil {
		return
	}
	c.partition.hits.Add(c.hits)
	c.partition.misses.Add(c.misses)
	*c = hitCounts{}
}
