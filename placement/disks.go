package placement

import (
	"cmp"
	"slices"
)

// Memory decides where warm replicas are. Cold ones then even out the disks, which hold all replicas. The planner knows no sizes of disks.
// It takes them to be in proportion to the nodes' memory, and a witness's to be that of an average data node.

// coldPeer is a pair of nodes with a warm and a cold replica of one group. If a node has the same peer in many groups, its failure makes that
// peer wake them all.
type coldPeer struct{ warm, cold int }

// peerWeight is how much a shared peer counts, compared with as much on a disk. The halves of a split may keep their peer, but three groups
// do not.
const peerWeight = 0.7

// sharedPeers returns the bulk for which a node is the cold peer of a group's warm nodes.
func (p *round) sharedPeers(g *hostedGroup, node int) (bulk float64) {
	for place, warm := range g.nodes {
		if !g.cold[place] {
			bulk += p.peers[coldPeer{warm, node}]
		}
	}
	return bulk
}

// coldCost rates a node for a cold replica. Times the bulk, it is what the replica adds to the sum of the squares of all disks' loads and
// of all peers' bulks.
func (p *round) coldCost(g *hostedGroup, node int) float64 {
	n := &p.hosts[node]
	return (n.disk+g.bulk/2)/n.size + peerWeight*p.sharedPeers(g, node)/p.usual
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

// diskRelief returns the move of a cold replica that lowers that sum most, or nil. So the moves end. A move must gain over half a
// replica, so none moves back and forth while sizes change a little.
func (p *round) diskRelief(r held) *move {
	g, home := r.hostedGroup, r.nodes[r.place]
	size := p.hosts[home].size
	ownPeers := g.bulk * float64(len(g.warmNodes()))
	staying := p.coldCost(g, home) - g.bulk/size - peerWeight*ownPeers/p.usual
	best, lowest := -1, staying-g.bulk/size/2
	for to := range p.hosts {
		n := &p.hosts[to]
		if (n.disk+g.bulk/2)/n.size > lowest { // saves the rest
			continue
		}
		cost := p.coldCost(g, to)
		better := cost < lowest || cost == lowest && best >= 0 && !n.takes
		if better && p.suitsCold(g, to) && p.keepsSpread(g, r.place, &p.hosts[home], &p.hosts[to]) {
			best, lowest = to, cost
		}
	}
	if best < 0 || p.hosts[best].takes {
		return nil
	}
	why := "has a fuller disk than " + p.hosts[best].ID
	if (p.hosts[best].disk+g.bulk)/p.hosts[best].size >= p.hosts[home].disk/size {
		why = "is the cold peer of the same nodes too often"
	}
	return &move{group: g, from: r.place, to: best, cold: true, why: why}
}
