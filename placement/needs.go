package placement

import (
	"fmt"
	"slices"
)

// What a group needs whatever the load of the nodes is. Each function returns a move, or nil.

// replaceLost replaces a replica that has lost its data, or is in quarantine. Its own node can take the new one, if
// it runs.
func (p *planner) replaceLost(g *hostedGroup) *move {
	for from, r := range g.Replicas {
		why := ""
		switch {
		case p.gone(r):
			why = "has lost its data"
		case p.Broken[Site{g.ID, r.Node}]:
			why = "is in quarantine"
		default:
			continue
		}
		home := &p.hosts[g.nodes[from]]
		again := !p.gone(r) && !p.Outdated[Site{g.ID, r.Node}] && r.Generation > max(home.Joined, 1) // it was replaced there before, and that did not help
		if home.fit && !home.takes && !again {
			return &move{group: g, from: from, to: g.nodes[from], why: why}
		}
		if to := p.best(g, from, false); to >= 0 {
			return &move{group: g, from: from, to: to, why: why}
		}
	}
	return nil
}

// addMissing adds a replica to a group that has too few, if there are nodes for an odd number of them.
func (p *planner) addMissing(g *hostedGroup) *move {
	if len(g.Replicas) >= p.wanted {
		return nil
	}
	if to := p.best(g, -1, false); to >= 0 {
		return &move{group: g, from: -1, to: to, why: fmt.Sprintf("has %d of %d replicas", len(g.Replicas), p.WantedCopies())}
	}
	return nil
}

// emptyLeaving moves a replica away from a node that leaves, or should not vote.
func (p *planner) emptyLeaving(g *hostedGroup) *move {
	for from := range g.Replicas {
		m := &move{group: g, from: from}
		switch home := &p.hosts[g.nodes[from]]; {
		case home.State == Leaving:
			m.why = "is leaving"
		case !p.votes(home.Node):
			m.keep, m.why = true, "is in a zone for readers"
		default:
			continue
		}
		if m.to = p.best(g, from, true); m.to >= 0 {
			return m
		}
	}
	return nil
}

// spreadZones moves a replica out of a zone that has two, if there is a node in a zone that has none, and no limit falls.
func (p *planner) spreadZones(g *hostedGroup) *move {
	for from := range g.Replicas {
		home := &p.hosts[g.nodes[from]]
		if p.neighbours(g, home.Zone, from) == 0 {
			continue
		}
		if to := p.best(g, from, true); to >= 0 && p.hosts[to].Zone != "" && p.neighbours(g, p.hosts[to].Zone, from) == 0 && !p.space.costsRoom(to, g.ID) {
			return &move{group: g, from: from, to: to, why: "shares zone " + home.Zone + " with another one"}
		}
	}
	return nil
}

// best returns the node that should get a replica of a group instead of the one at a place, or -1. It is in a zone without
// a replica, if possible, and then the one with the lowest load afterwards. A patient group waits until that node is free.
func (p *planner) best(g *hostedGroup, from int, patient bool) int {
	best, fewest, lowest := -1, 0, 0.0
	for i := range p.hosts {
		n := &p.hosts[i]
		if !p.suits(g, i) {
			continue
		}
		if n.takes && !patient {
			p.waiting = true
			continue
		}
		load := n.weight + g.weight
		if from == 0 {
			load += float64(n.leads) * g.weight / 4
		}
		if _, reads := g.reader(n.ID); reads { // it needs no copy
			load -= g.weight
		}
		if load /= n.size; p.space != nil {
			load = -float64(p.space.limitWith(i, g.ID))
		}
		if near := p.neighbours(g, n.Zone, from); best < 0 || near < fewest || near == fewest && load < lowest {
			best, fewest, lowest = i, near, load
		}
	}
	if best >= 0 && p.hosts[best].takes {
		p.waiting = true
		return -1
	}
	return best
}

// Fullest is how much of its memory a node may use after it has got a replica, in percent. The rest is for growth, and for the
// replicas of nodes that fail.
const Fullest = 85

// suits reports whether a node may have a replica of a group. If it has a reader, that can vote, and needs no more memory.
func (p *planner) suits(g *hostedGroup, node int) bool {
	n := &p.hosts[node]
	if !n.fit || slices.Contains(g.nodes, node) {
		return false
	}
	if reader, reads := g.reader(n.ID); len(g.Readers) > 0 && reads {
		return !p.gone(reader) && !p.Broken[Site{g.ID, n.ID}]
	}
	if p.space != nil {
		return p.space.fits(node, g.ID)
	}
	return n.memory <= 0 || n.bytes+g.bytes <= n.memory/100*Fullest
}

// neighbours counts the replicas of a group in a zone, without the one at a place.
func (p *planner) neighbours(g *hostedGroup, zone string, without int) (count int) {
	for place, node := range g.nodes {
		if place != without && zone != "" && p.hosts[node].Zone == zone {
			count++
		}
	}
	return count
}
