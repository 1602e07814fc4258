package placement

import (
	"cmp"
	"fmt"
	"slices"
)

// What a group needs whatever the load of the nodes is. Each function returns a move, or nil.

// replaceLost replaces a replica that has lost its data, or is in quarantine. Its own node can take the new one, if
// it runs.
func (p *round) replaceLost(g *hostedGroup) *move {
	for from, r := range g.Replicas {
		why := ""
		switch {
		case p.Nodes.gone(r):
			why = "has lost its data"
		case p.Broken[Site{g.ID, r.Node}]:
			why = "is in quarantine"
		default:
			continue
		}
		if m := p.dropSurplus(g); m != nil {
			return m
		}
		home := &p.hosts[g.nodes[from]]
		again := !p.Nodes.gone(r) && !p.Outdated[Site{g.ID, r.Node}] && r.Generation > max(home.Joined, 1) // it was replaced there before, and that did not help
		if home.fit && !home.takes && !again {
			return &move{group: g, from: from, to: g.nodes[from], why: why, cold: g.cold[from]}
		}
		roles := p.rolesInstead(g, from)
		homeIsBusy := home.fit && !again
		if homeIsBusy && !g.cold[from] { // that is no reason to have fewer copies in memory
			roles.coldOnWitness = roles.cold
		}
		if m := p.best(g, from, roles, false); m != nil {
			return m.because(why)
		}
		if m := p.wakeInstead(g, from, why); m != nil && !homeIsBusy {
			return m
		}
	}
	return nil
}

// addMissing adds a replica to a group that has too few, if there are nodes for an odd number of them.
func (p *round) addMissing(g *hostedGroup) *move {
	if len(g.Replicas) >= p.wanted {
		return nil
	}
	return p.best(g, -1, p.rolesInstead(g, -1), false).because(fmt.Sprintf("has %d of %d replicas", len(g.Replicas), p.WantedCopies()))
}

// emptyLeaving moves a replica away from a node that leaves, or should not vote.
func (p *round) emptyLeaving(g *hostedGroup) *move {
	for from := range g.Replicas {
		why, keep := "is leaving", false
		switch home := &p.hosts[g.nodes[from]]; {
		case home.State == Leaving:
		case !p.votes(home.Node):
			why, keep = "is in a zone for readers", !g.cold[from]
		default:
			continue
		}
		if g.shifts { // the new replica's role depends on the outcome
			p.waiting = true
			return nil
		}
		if m := p.best(g, from, p.rolesInstead(g, from), true); m != nil {
			m.keep = keep
			return m.because(why)
		}
		if m := p.wakeInstead(g, from, why); m != nil {
			return m
		}
	}
	return nil
}

// spreadZones moves a replica out of a zone that has two, if there is a node in a zone that has none, and no limit falls.
func (p *round) spreadZones(g *hostedGroup) *move {
	for from := range g.Replicas {
		home := &p.hosts[g.nodes[from]]
		if !sharesZone(p.neighbours(g, home, from)) || g.shifts {
			continue
		}
		m := p.best(g, from, p.rolesInstead(g, from), true)
		if m == nil {
			continue
		}
		to := &p.hosts[m.to]
		if to.Zone != "" && !sharesZone(p.neighbours(g, to, from)) && (m.cold || !p.space.costsRoom(m.to, g.ID)) {
			return m.because("shares zone " + home.Zone + " with another one")
		}
	}
	return nil
}

// spreadMachines moves a replica off a machine that has another one, if a node is farther from the others, and no limit falls.
func (p *round) spreadMachines(g *hostedGroup) *move {
	for from := range g.Replicas {
		home := &p.hosts[g.nodes[from]]
		atHome := p.neighbours(g, home, from)
		if !sharesMachine(atHome) || g.shifts {
			continue
		}
		m := p.best(g, from, p.rolesInstead(g, from), true)
		if m == nil {
			continue
		}
		to := &p.hosts[m.to]
		if to.Machine != "" && p.neighbours(g, to, from) < atHome && (m.cold || !p.space.costsRoom(m.to, g.ID)) {
			return m.because("shares machine " + home.Machine + " with another one")
		}
	}
	return nil
}

// because gives a move, which may be nil, its reason.
func (m *move) because(why string) *move {
	if m != nil {
		m.why = why
	}
	return m
}

// candidate is a node for a new replica. The fields are in the order of their importance, and lower is better.
type candidate struct {
	neighbours int
	wrongRole  int // 1 if the replica is cold where a warm one is wanted, or the reverse
	crowding   int
	load       float64 // afterwards
	overlap    int     // see copyset.Effect.Cost
	node       int
	cold       bool
}

func (c candidate) beats(other candidate) bool {
	return cmp.Or(c.neighbours-other.neighbours, c.wrongRole-other.wrongRole, c.crowding-other.crowding, cmp.Compare(c.load, other.load), c.overlap-other.overlap) < 0
}

// best returns the move of the replica at a place to the best candidate, or nil. A patient group waits until that node is free. Each group
// waits if it would otherwise have fewer copies in memory.
func (p *round) best(g *hostedGroup, from int, roles roleChoice, patient bool) *move {
	best := candidate{node: -1}
	for i := range p.hosts {
		c, suits := p.candidate(g, from, i, roles)
		if !suits {
			continue
		}
		if p.hosts[i].takes && !patient {
			p.waiting = true
			continue
		}
		if best.node < 0 || c.beats(best) {
			best = c
		}
	}
	if best.node < 0 {
		return nil
	}
	if p.hosts[best.node].takes {
		p.waiting = true
		return nil
	}
	if best.wrongRole > 0 && !patient {
		return p.best(g, from, roles, true)
	}
	return &move{group: g, from: from, to: best.node, cold: best.cold}
}

// candidate rates a node for a replica instead of the one at a place.
func (p *round) candidate(g *hostedGroup, from, node int, roles roleChoice) (c candidate, suits bool) {
	n := &p.hosts[node]
	c = candidate{node: node, neighbours: p.neighbours(g, n, from), overlap: p.overlap.Move(g.nodes, from, node).Cost}
	_, reads := g.reader(n.ID) // a reader has its records in memory, so it begins to vote as a warm replica
	if (!roles.cold || reads) && p.suits(g, node) {
		if roles.cold {
			c.wrongRole = 1
		}
		c.crowding = p.crowding(g, n, from)
		c.load = p.loadWith(g, from, node)
		return c, true
	}
	if !roles.allowsCold(n) || !p.suitsCold(g, node) {
		return c, false
	}
	if !roles.cold {
		c.wrongRole = 1
	}
	c.cold = true
	c.load = p.coldCost(g, node)
	return c, true
}

// loadWith returns the load of a node's memory with a warm replica instead of the one at a place.
func (p *round) loadWith(g *hostedGroup, from, node int) float64 {
	if p.space != nil {
		return -float64(p.space.limitWith(node, g.ID))
	}
	n := &p.hosts[node]
	load := n.weight + g.weight
	if from == 0 {
		load += float64(n.leads) * g.weight / 4
	}
	if _, reads := g.reader(n.ID); reads { // it needs no copy
		load -= g.weight
	}
	return load / n.size
}

// Fullest is how much of its memory a node may use after it has got a replica, in percent. The rest is for growth, and for the
// replicas of nodes that fail.
const Fullest = 85

// suits reports whether a node may get a warm replica of a group. If it has a reader, that can vote, and needs no more memory.
func (p *round) suits(g *hostedGroup, node int) bool {
	n := &p.hosts[node]
	if !n.takesWarm() || slices.Contains(g.nodes, node) {
		return false
	}
	if reader, reads := g.reader(n.ID); len(g.Readers) > 0 && reads {
		return !p.Nodes.gone(reader) && !p.Broken[Site{g.ID, n.ID}]
	}
	return p.fits(g, node)
}

// suitsCold reports whether a node may get a cold replica of a group.
func (p *round) suitsCold(g *hostedGroup, node int) bool {
	_, member := g.Member(p.hosts[node].ID)
	return p.hosts[node].fit && !member
}

// fits reports whether a node has memory for a group, so that nothing is evicted.
func (p *round) fits(g *hostedGroup, node int) bool {
	if p.space != nil {
		return p.space.fits(node, g.ID)
	}
	n := &p.hosts[node]
	return n.memory <= 0 || n.bytes+g.bytes <= n.memory/100*Fullest
}

// neighbours adds up the closeness of a node to the replicas of a group, without the one at a place.
func (p *round) neighbours(g *hostedGroup, n *host, without int) (rating int) {
	for place, node := range g.nodes {
		if place != without {
			rating += closeness(&n.Node, &p.hosts[node].Node)
		}
	}
	return rating
}
