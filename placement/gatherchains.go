package placement

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringraft/ringraft/placement/internal/copyset"
)

// This file finds the steps of gather.go, as Lin and Kernighan find better tours. A chain begins with any move that gains, and continues
// with the best one as long as the sum gains. Exchanges between two nodes alone would get stuck, for example in a ring of copysets.

const (
	// longestChain bounds the moves of a step.
	longestChain = 6
	// enoughSteps ends a search, which begins with the best moves. Otherwise a large scattered cluster would need seconds for a plan.
	enoughSteps = 1024
)

// movable is a replica, and the nodes that may take it.
type movable struct {
	held
	targets []int
}

// chainSearch has the present chain counted as done in the round's overlap and in the nodes of its groups.
type chainSearch struct {
	*gathering
	at    [][]movable // by node
	most  int         // moves
	steps []gatherStep

	moves []move
	homes []int // of the moves
}

// gatherSteps returns the worthwhile steps, the best first.
func (p *gathering) gatherSteps() []gatherStep {
	s := &chainSearch{gathering: p, at: make([][]movable, len(p.hosts)), most: min(max(len(p.hosted)/4, 2), longestChain)}
	peers := p.overlap.Peers()
	var starts []gatherStep
	for i := range p.hosted {
		g := &p.hosted[i]
		for place, node := range g.nodes {
			r := movable{held{g, place}, p.gatherTargets(held{g, place}, peers)}
			s.at[node] = append(s.at[node], r)
			for _, to := range r.targets {
				effect := p.overlap.Move(g.nodes, place, to)
				if effect.Cost < 0 {
					starts = append(starts, gatherStep{[]move{r.moveTo(to)}, effect})
				}
			}
		}
	}
	slices.SortStableFunc(starts, byGain)
	for _, start := range starts {
		if len(s.steps) < enoughSteps {
			s.follow(start.moves[0], copyset.Effect{})
		}
	}
	slices.SortStableFunc(s.steps, byGain)
	return s.steps
}

func byGain(a, b gatherStep) int {
	return cmp.Compare(a.effect.Cost/len(a.moves), b.effect.Cost/len(b.moves))
}

// follow adds a move to the chain, notes the steps that begin so, and takes the move back.
func (s *chainSearch) follow(m move, before copyset.Effect) {
	effect := before.Plus(s.overlap.Move(m.group.nodes, m.from, m.to))
	if effect.Cost >= 0 {
		return
	}
	home := m.home()
	s.overlap.Shift(m.group.nodes, m.from, m.to)
	s.moves = append(s.moves, m)
	s.homes = append(s.homes, home)
	if s.isWorthwhile(effect) && s.endsKeepLoad() {
		s.steps = append(s.steps, gatherStep{slices.Clone(s.moves), effect})
	}
	if m.to != s.homes[0] && len(s.moves) < s.most {
		for _, next := range s.nextMoves() {
			s.follow(next, effect)
		}
	}
	s.moves = s.moves[:len(s.moves)-1]
	s.homes = s.homes[:len(s.homes)-1]
	s.overlap.Shift(m.group.nodes, m.from, home)
}

// endsKeepLoad reports whether the nodes at the ends of the chain pass keepsLoad. nextMoves has checked the others.
func (s *chainSearch) endsKeepLoad() bool {
	last := s.moves[len(s.moves)-1]
	if last.to == s.homes[0] {
		return s.keepsLoad(last, s.moves[0].group)
	}
	return s.keepsLoad(last, nil)
}

// nextMoves returns the best move that closes the chain, and the best one to a further node.
func (s *chainSearch) nextMoves() []move {
	last := s.moves[len(s.moves)-1]
	var best [2]move
	lowest := [2]int{math.MaxInt, math.MaxInt}
	for _, r := range s.at[last.to] {
		isTaken := slices.ContainsFunc(s.moves, func(m move) bool { return m.group.source == r.source })
		if isTaken || r.cold[r.place] != last.cold || !s.keepsLoad(last, r.hostedGroup) {
			continue
		}
		for _, to := range r.targets {
			m := r.moveTo(to)
			closes := to == s.homes[0]
			if closes && !s.keepsLoad(m, s.moves[0].group) || !closes && slices.Contains(s.homes, to) {
				continue
			}
			kind := 1
			if closes {
				kind = 0
			}
			cost := s.overlap.Move(r.nodes, r.place, to).Cost
			if cost < lowest[kind] {
				best[kind] = m
				lowest[kind] = cost
			}
		}
	}
	return slices.DeleteFunc(best[:], func(m move) bool { return m.group == nil })
}

// gatherTargets returns the nodes that share groups with the rest of a replica's group, and can take it now.
func (p *gathering) gatherTargets(r held, peers [][]int) (nodes []int) {
	if !p.isFree(r.hostedGroup, r.nodes[r.place]) {
		return nil
	}
	for place, member := range r.nodes {
		if place != r.place {
			nodes = append(nodes, peers[member]...)
		}
	}
	slices.Sort(nodes)
	return slices.DeleteFunc(slices.Compact(nodes), func(node int) bool {
		return p.hosts[node].takes || !p.mayGatherOn(r, node) || !p.hasRoomFor(r, node)
	})
}

// mayGatherOn reports whether a node is of the right kind and place for a replica.
func (p *gathering) mayGatherOn(r held, node int) bool {
	home := &p.hosts[r.nodes[r.place]]
	n := &p.hosts[node]
	if !n.fit || n.Witness != home.Witness || slices.Contains(r.nodes, node) {
		return false
	}
	_, reads := r.reader(n.ID)
	return !reads && p.keepsSpread(r.hostedGroup, r.place, home, n)
}

func (r held) moveTo(node int) move {
	return move{group: r.hostedGroup, from: r.place, to: node, cold: r.cold[r.place], gathers: true}
}

// home returns the node of the replica that has yet to move.
func (m move) home() int { return m.group.nodes[m.from] }
