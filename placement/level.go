package placement

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringraft/ringraft/placement/internal/copyset"
)

// level moves warm replicas from nodes with a high load to nodes with a low one. The load of a node is the bytes of its replicas,
// divided by its memory. Each node with room for it gets the replica that makes the loads most even.
func (p *round) level() {
	at := make([][]held, len(p.hosts))
	for i := range p.hosted {
		for place, node := range p.hosted[i].nodes {
			if !p.hosted[i].cold[place] {
				at[node] = append(at[node], held{&p.hosted[i], place})
			}
		}
	}
	order := make([]int, 0, len(p.hosts))
	for i := range p.hosts {
		slices.SortStableFunc(at[i], func(a, b held) int { return cmp.Compare(a.weight, b.weight) })
		if p.hosts[i].takesWarm() && !p.hosts[i].takes {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(p.hosts[a].load(), p.hosts[b].load()) })
	for _, to := range order {
		if !p.hosts[to].takes {
			p.begin(p.relief(to, at))
		}
	}
}

// held is a replica on a node: its group, and its place there.
type held struct {
	*hostedGroup
	place int
}

func (n *host) load() float64 { return n.weight / n.size }

// relief returns the move to a node that makes the loads most even, or nil. at has the replicas of each node, the smallest first. The sum of
// the squares of all loads, each times the size of its node, falls with each move. So the moves end.
func (p *round) relief(to int, at [][]held) *move {
	var best *move
	var most, free float64 // gain of the best move, and of the best one that can begin now
	target := &p.hosts[to]
	for from := range p.hosts {
		home := &p.hosts[from]
		for _, g := range at[from] {
			gain := gain(g.weight, home, target)
			if gain <= 0 || !home.fit {
				break // the others are larger
			}
			if slices.Contains(g.nodes, to) { // waking needs no copy
				gain *= 2
			}
			switch { // leaders spread, too
			case g.place == 0 && home.leads > target.leads+1:
				gain *= 2
			case g.place == 0:
				gain /= 2
			}
			gain *= g.weight * overlapFactor(p.overlap.Move(g.nodes, g.place, to))
			if gain <= free || g.changes || g.source < 0 || !p.mayRelieve(g.hostedGroup, g.place, to) {
				continue
			}
			most = max(most, gain)
			if m := p.relieving(g.hostedGroup, g.place, to, "has a higher load than "+target.ID); m.wakes || !p.busy(g.hostedGroup) {
				best, free = m, gain
			}
		}
	}
	if best != nil && (free < most/2 || p.movesOn(best)) {
		return nil
	}
	return best
}

// overlapFactor halves the gain of a move for two new pairs of nodes. With more weight, replicas would take detours.
func overlapFactor(e copyset.Effect) float64 {
	return math.Exp2(-float64(e.Cost) / (2 * copyset.NewPairCost))
}

// gain returns by how much a move of bytes between two nodes lowers the higher load, or 0. It must be more than half of the bytes. So no replica
// moves back and forth while the sizes of groups change a little.
func gain(bytes float64, from, to *host) float64 {
	each := bytes * (1/from.size + 1/to.size) / 2
	if gain := from.load() - to.load() - each; gain > each/2 {
		return gain
	}
	return 0
}

// movesOn reports whether the replica would move again, to a node with an even lower load. That one may be busy now.
func (p *round) movesOn(m *move) bool {
	here := p.hosts[m.to]
	here.weight += m.group.weight
	for i := range p.hosts {
		if next := &p.hosts[i]; i != m.to && gain(m.group.weight, &here, next) > 0 && p.suits(m.group, i) &&
			p.keepsSpread(m.group, m.from, &here, next) {
			return true
		}
	}
	return false
}
