package archive

import "slices"

// chain is a part of a timeline that can be replayed: a base, and the segments that continue it. A timeline is one chain, unless it has
// lost objects.
type chain struct {
	bases    []Base // within it, the oldest first
	segments []Segment
	end      Position
	// sole is the position until which each entry is a restore point, or zero.
	sole Position
	// broken says that the timeline has entries behind the end. Otherwise later points of the timeline have the state of the end.
	broken bool
}

// newChain needs segments in the order of their names.
func newChain(first Base, segments []Segment) *chain {
	c := &chain{bases: []Base{first}, end: first.Position}
	for _, s := range segments {
		if !s.continues(c.end.Index) {
			continue
		}
		c.segments = append(c.segments, s)
		c.end = s.Position
		if s.Sole {
			c.sole = s.Position
		}
	}
	return c
}

// newChains returns those of a timeline that is known to reach the index last.
func newChains(bases []Base, segments []Segment, last uint64) (chains []*chain) {
	var current *chain
	for _, b := range bases {
		if current != nil && b.Index <= current.end.Index {
			current.bases = append(current.bases, b)
			continue
		}
		current = newChain(b, segments)
		current.broken = current.end.Index < last
		chains = append(chains, current)
	}
	return chains
}

func (c *chain) start() Position { return c.bases[0].Position }

func (c *chain) hasMark(m Mark) bool {
	return c.end.Timeline == m.Timeline && c.start().Index <= m.Index && m.Index <= c.end.Index
}

// mayHavePoint judges a point by its time alone.
func (c *chain) mayHavePoint(time int64) bool {
	return c.start().Time <= time && (time <= c.end.Time || !c.broken)
}

// route returns the base and the segments that lead to a bound. Without a base within the bound, it starts at the first.
func (c *chain) route(to bound) (Base, []Segment) {
	base := c.bases[0]
	for _, b := range c.bases {
		if to.includes(b.Index, b.Time) {
			base = b
		}
	}
	return base, c.between(base.Index, to)
}

// between returns the segments with entries behind an index, up to a bound.
func (c *chain) between(after uint64, to bound) []Segment {
	first := slices.IndexFunc(c.segments, func(s Segment) bool { return s.Index > after })
	if first < 0 || after >= to.index {
		return nil
	}
	rest := c.segments[first:]
	last := slices.IndexFunc(rest, func(s Segment) bool { return !to.includes(s.Index+1, s.Time) })
	if last < 0 {
		return rest
	}
	return rest[:last+1]
}
