// Package copyset measures how much the groups of a cluster overlap. A copyset is the set of nodes that hold a group's replicas.
//
// If two nodes fail together, the groups that they share lose two replicas. So the fewer pairs of nodes share a group, the fewer double
// failures stop any key. See docs/decisions/0127-copysets.md.
package copyset

import "math"

// Overlap counts the groups that each pair of nodes shares. Nodes are indices.
type Overlap struct {
	nodes  int
	shared []int16 // a square, by both nodes
	pairs  int
}

// NewOverlap returns the overlap of no groups.
func NewOverlap(nodes int) *Overlap {
	return &Overlap{nodes: nodes, shared: make([]int16, nodes*nodes)}
}

// Count adds a group, or takes it away with the sign -1.
func (o *Overlap) Count(members []int, sign int) {
	for i, a := range members {
		for _, b := range members[:i] {
			o.countPair(a, b, sign)
		}
	}
}

// Shift puts another node at a place of a group that is counted.
func (o *Overlap) Shift(members []int, place, to int) {
	for i, other := range members {
		if i != place {
			o.countPair(other, members[place], -1)
			o.countPair(other, to, 1)
		}
	}
	members[place] = to
}

func (o *Overlap) countPair(a, b, sign int) {
	before := o.Shared(a, b)
	after := before + sign
	o.shared[a*o.nodes+b] = int16(after)
	o.shared[b*o.nodes+a] = int16(after)
	o.pairs += min(after, 1) - min(before, 1)
}

// Shared returns how many groups two nodes share.
func (o *Overlap) Shared(a, b int) int { return int(o.shared[a*o.nodes+b]) }

// Pairs returns how many pairs of nodes share a group.
func (o *Overlap) Pairs() int { return o.pairs }

// Peers returns for each node those with which it shares a group.
func (o *Overlap) Peers() [][]int {
	peers := make([][]int, o.nodes)
	for i, shared := range o.shared {
		if shared > 0 {
			peers[i/o.nodes] = append(peers[i/o.nodes], i%o.nodes)
		}
	}
	return peers
}

// Effect is what a move does to the overlap. Negative is better.
type Effect struct {
	Pairs int
	// Cost is the change of a sum over all pairs. A pair costs less for each further group, so taking a group from a rare pair gains most.
	Cost int
}

// Plus returns the effect of both moves.
func (e Effect) Plus(other Effect) Effect { return Effect{e.Pairs + other.Pairs, e.Cost + other.Cost} }

// Move returns the effect of a replica on a node instead of the one at a place. With the place -1, the group gets one more. A node that is a
// member already changes nothing.
func (o *Overlap) Move(members []int, place, to int) (e Effect) {
	for i, other := range members {
		if other == to {
			return Effect{}
		}
		if i == place {
			continue
		}
		e = e.Plus(oneMore(o.Shared(other, to)))
		if place >= 0 {
			less := oneMore(o.Shared(other, members[place]) - 1)
			e = e.Plus(Effect{-less.Pairs, -less.Cost})
		}
	}
	return e
}

// NewPairCost is the cost of a pair's first group.
const NewPairCost = 1 << 20

// oneMore returns the effect of another group on a pair that shares so many.
func oneMore(shared int) Effect {
	return Effect{Pairs: 1 - min(shared, 1), Cost: int(NewPairCost / math.Sqrt(float64(2*shared+1)))}
}
