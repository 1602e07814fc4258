package lru

// order is a list of nodes by ascending stamp, from the old end to the young end. Node 0 stands for none.
//
// A list of evictable items marks its oldest three quarters, so that only their reads need to be logged soon: an item in the
// young quarter is far from eviction.
type order struct {
	nodes            *vector[node]
	oldest, youngest uint32
	recent           uint32 // the oldest node that is younger than all unclassified ones
	mark             uint32 // the youngest old node
	unmarked         bool   // no node is old
	length           int
	olds             int // nodes from the old end up to the mark
	bytes            int64
}

// add inserts a node. A recent one goes to the young end, and another one just before the recent ones.
func (o *order) add(i uint32, recent bool) {
	older, younger := o.youngest, uint32(0)
	switch {
	case recent && o.recent == 0:
		o.recent = i
	case !recent && o.recent != 0:
		older, younger = o.nodes.at(o.recent).older, o.recent
	}
	o.link(older, i)
	o.link(i, younger)
	n, old := o.nodes.at(i), younger != 0 && o.nodes.at(younger).is(flagOld)
	if n.set(flagOld, old); old {
		o.olds++
	}
	o.length++
	o.bytes += n.cost()
	o.moveMark()
}

func (o *order) remove(i uint32) {
	n := o.nodes.at(i)
	if i == o.mark {
		o.mark = n.older
	}
	if i == o.recent {
		o.recent = n.younger
	}
	if n.is(flagOld) {
		n.set(flagOld, false)
		o.olds--
	}
	o.link(n.older, n.younger)
	o.length--
	o.bytes -= n.cost()
	o.moveMark()
}

// link makes two nodes neighbours.
func (o *order) link(older, younger uint32) {
	if older == 0 {
		o.oldest = younger
	} else {
		o.nodes.at(older).younger = younger
	}
	if younger == 0 {
		o.youngest = older
	} else {
		o.nodes.at(younger).older = older
	}
}

// rename gives the place of the node from to its copy, the node to.
func (o *order) rename(from, to uint32) {
	n := o.nodes.at(to)
	o.link(n.older, to)
	o.link(to, n.younger)
	if o.mark == from {
		o.mark = to
	}
	if o.recent == from {
		o.recent = to
	}
}

// moveMark moves the mark to its place, one step away at most.
func (o *order) moveMark() {
	switch want := o.length * 3 / 4; {
	case o.unmarked:
	case o.olds < want:
		if o.mark == 0 {
			o.mark = o.oldest
		} else {
			o.mark = o.nodes.at(o.mark).younger
		}
		o.nodes.at(o.mark).set(flagOld, true)
		o.olds++
	case o.olds > want:
		n := o.nodes.at(o.mark)
		n.set(flagOld, false)
		o.mark = n.older
		o.olds--
	}
}
