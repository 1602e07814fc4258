package placement

import "slices"

// A step of gather.go must leave memory and disks level. Otherwise the planner would undo it.

// keepsLoad reports whether a move lowers no limit and makes no node the fullest, if its node passes on its replica of a group, or nil.
func (p *gathering) keepsLoad(m move, passed *hostedGroup) bool {
	if m.cold {
		return true
	}
	n := &p.hosts[m.to]
	weight := m.group.weight
	share := p.shareOf(m.group)
	if passed != nil {
		weight -= passed.weight
		share -= p.shareOf(passed)
	}
	if p.space != nil {
		return share <= 0 || p.space.limitOn(m.to, n.shares+share) >= p.space.limit()
	}
	return weight <= 0 || (n.weight+weight)/n.size <= p.highestLoad
}

// staysLevel reports whether no replica would move for its load after a step.
func (p *gathering) staysLevel(moves []move) bool {
	changed := []int{moves[0].home()}
	for _, m := range moves {
		changed = append(changed, m.to)
		defer p.shift(m.group, m.from, m.home())
		p.shift(m.group, m.from, m.to)
	}
	everywhere := make([]int, len(p.hosts))
	for node := range everywhere {
		everywhere[node] = node
	}
	for i := range p.hosted {
		g := &p.hosted[i]
		hasMoved := slices.ContainsFunc(moves, func(m move) bool { return m.group == g })
		for place, node := range g.nodes {
			targets := changed
			if hasMoved || slices.Contains(changed, node) {
				targets = everywhere
			}
			if slices.ContainsFunc(targets, func(to int) bool { return p.wouldMove(held{g, place}, to) }) {
				return false
			}
		}
	}
	return true
}

// shift counts the replica at a place on another node.
func (p *gathering) shift(g *hostedGroup, place, node int) {
	p.count(g, -1)
	g.nodes[place] = node
	p.count(g, 1)
}

// wouldMove reports whether the loads are a reason to move a replica to a node, now or when that is free.
func (p *gathering) wouldMove(r held, to int) bool {
	g := r.hostedGroup
	from := g.nodes[r.place]
	home := &p.hosts[from]
	target := &p.hosts[to]
	member := slices.Index(g.nodes, to)
	switch {
	case g.cold[r.place]:
		return p.Settings.MemoryCopies != 0 && member < 0 && target.fit && p.relievesDisk(r, to) && p.keepsSpread(g, r.place, home, target)
	case !target.takesWarm() || member >= 0 && !g.cold[member]:
		return false
	case p.space != nil:
		return p.space.limitOn(to, target.shares+p.shareOf(g)) > worthAMove(p.space.limitOn(from, home.shares)) && p.staysSpread(g, r.place, to)
	}
	return gain(g.weight, home, target) > 0 && p.staysSpread(g, r.place, to)
}
