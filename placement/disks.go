package placement

import (
	"cmp"
	"slices"
)

// Memory decides where warm replicas are. Cold ones then even out the disks, which hold all replicas. The planner knows no sizes of disks.
// It takes them to be in proportion to the nodes' memory, and a witness's to be that of an average data node.

// coldCost rates a node for a cold replica. Times the bulk, it is what the replica adds to the sum of the squares of all disks' loads.
func (p *round) coldCost(g *hostedGroup, node int) float64 {
	n := &p.hosts[node]
	return (n.disk + g.bulk/2) / n.size
}

// levelDisks moves cold replicas, once the warm ones are where they belong. It leaves groups alone that lack a copy in memory, so by
// default witnesses keep what they have.
func (p *round) levelDisks() {
	movesMemory := func(g hostedGroup) bool { return g.settles || g.shifts || g.Change != nil && !g.Change.Cold }
	if p.Settings.MemoryCopies == 0 || slices.ContainsFunc(p.hosted, movesMemory) {
		return
	}
	var cold []held
	for i := range p.hosted {
		g := &p.hosted[i]
		for place, node := range g.nodes {
			if g.cold[place] && p.hosts[node].fit && p.surplus(g) == 0 && g.source >= 0 {
				cold = append(cold, held{g, place})
			}
		}
	}
	load := func(r held) float64 { return p.hosts[r.nodes[r.place]].disk / p.hosts[r.nodes[r.place]].size }
	slices.SortStableFunc(cold, func(a, b held) int { return cmp.Compare(load(b), load(a)) })
	for _, r := range cold {
		if !r.changes && p.room > 0 {
			p.begin(p.diskRelief(r))
		}
	}
}

// diskRelief returns the move of a cold replica that lowers that sum most, or nil. So the moves end.
func (p *round) diskRelief(r held) *move {
	g := r.hostedGroup
	home := &p.hosts[r.nodes[r.place]]
	best := candidate{node: -1}
	for to := range p.hosts {
		if !p.relievesDisk(r, to) || !p.suitsCold(g, to) || !p.keepsSpread(g, r.place, home, &p.hosts[to]) {
			continue
		}
		c := candidate{node: to, load: p.coldCost(g, to), overlap: p.overlap.Move(g.nodes, r.place, to).Cost}
		if best.node < 0 || c.beats(best) || !best.beats(c) && !p.hosts[to].takes {
			best = c
		}
	}
	if best.node < 0 || p.hosts[best.node].takes {
		return nil
	}
	return &move{group: g, from: r.place, to: best.node, cold: true, why: "has a fuller disk than " + p.hosts[best.node].ID}
}

// relievesDisk reports whether a move gains over half a replica. So none moves back and forth while sizes change a little.
func (p *round) relievesDisk(r held, to int) bool {
	home := r.nodes[r.place]
	own := r.bulk / p.hosts[home].size
	return p.coldCost(r.hostedGroup, to) < p.coldCost(r.hostedGroup, home)-own-own/2
}
