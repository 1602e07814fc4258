package placement

import (
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement/internal/copyset"
)

// This file gathers the groups on few copysets, once memory and disks are level. See docs/decisions/0127-copysets.md.
//
// A step is a chain of moves that begin together: each node but the last passes a replica on. Mostly the chain is a circle, so no load
// changes. Each step lowers the cost of the overlap, and leaves no reason for another kind of move. So the moves end.

// gathering is the part of a round that plans these steps.
type gathering struct {
	*round
	highestLoad float64 // of a host, before any step
	assumesRoom bool    // see Planner.WaitingCopysets
}

func newGathering(p *round) *gathering {
	g := &gathering{round: p}
	for i := range p.hosts {
		g.highestLoad = max(g.highestLoad, p.hosts[i].load())
	}
	return g
}

func (p *round) gather() { newGathering(p).beginSteps() }

type gatherStep struct {
	moves  []move
	effect copyset.Effect
}

// toleratedPairs returns about twice the pairs of separate copysets, or fewer for a small cluster. Up to that number, a step must remove a
// pair. Above it, any step that lowers the cost is worth its bytes.
func (p *gathering) toleratedPairs() int { return max(p.Nodes.numData()-6, 0) * (p.wanted - 1) }

// beginSteps takes the best steps first.
func (p *gathering) beginSteps() {
	if !compat.At(p.FeatureLevel).Copysets || !p.onlyGathers() {
		return
	}
	for _, step := range p.gatherSteps() {
		if p.mayBegin(step.moves) && p.isWorthwhile(p.effectOf(step.moves)) && p.staysLevel(step.moves) {
			p.beginStep(step.moves)
		}
	}
}

func (p *gathering) isWorthwhile(e copyset.Effect) bool {
	return e.Cost < 0 && (e.Pairs < 0 || p.overlap.Pairs() > p.toleratedPairs())
}

// effectOf is exact also if the groups of the moves share pairs.
func (p *gathering) effectOf(moves []move) (effect copyset.Effect) {
	for _, m := range moves {
		nodes := m.group.nodes
		effect = effect.Plus(p.overlap.Move(nodes, m.from, m.to))
		defer p.overlap.Shift(nodes, m.from, nodes[m.from])
		p.overlap.Shift(nodes, m.from, m.to)
	}
	return effect
}

// mayBegin reports whether the groups and nodes of a step have no other work.
func (p *gathering) mayBegin(moves []move) bool {
	if len(moves) > p.room && p.anyChanges() {
		return false
	}
	return !slices.ContainsFunc(moves, func(m move) bool { return !p.isFree(m.group, m.home()) || p.hosts[m.to].takes })
}

func (p *gathering) isFree(g *hostedGroup, home int) bool {
	return !g.changes && !p.busy(g) && !p.hosts[home].takes
}

// hasRoomFor reports whether a node can hold a replica beside all that it has. Nothing is then evicted even if another move of the step fails.
func (p *gathering) hasRoomFor(r held, node int) bool {
	if r.cold[r.place] || p.assumesRoom {
		return true
	}
	return p.fits(r.hostedGroup, node) && (p.space == nil || p.space.holdsTwice(node, r.ID))
}

func (p *gathering) beginStep(moves []move) {
	for _, m := range moves {
		m.why = "is outside the best copyset"
		p.propose(&m)
	}
}

// WaitingCopysets says for people why the groups stay scattered, or returns nothing.
func (pl Planner) WaitingCopysets() []string {
	p := newGathering(pl.plan())
	pairs := p.overlap.Pairs()
	if p.anyChanges() || p.waiting || p.Settings.Unbalanced != 0 || pairs <= p.toleratedPairs() {
		return nil
	}
	p.assumesRoom = true
	p.beginSteps()
	if len(p.found) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d pairs of nodes share a group, and fewer would be safer, but the nodes have no room to exchange replicas: add memory, or delete keys", pairs)}
}

// SharingPairs returns how many pairs of nodes share a group. If such a pair fails, a group of three replicas stops.
func SharingPairs(m Map) int { return newRound(m, Report{}).overlap.Pairs() }
