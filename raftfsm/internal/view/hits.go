package view

import "github.com/ringraft/ringraft/raftfsm/internal/eviction"

// hitCounts collects the hits and misses of one reader. It adds them to their partition in one step, since all readers share that.
type hitCounts struct {
	partition    *eviction.Traffic
	hits, misses int64
}

func (c *hitCounts) note(partition *eviction.Traffic, hit bool) {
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
	c.partition.Hits.Add(c.hits)
	c.partition.Misses.Add(c.misses)
	*c = hitCounts{}
}
