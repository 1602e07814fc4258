package placement

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
)

// After the setting replicas was lowered, each group drops one voter at a time. Nothing is copied, and no limit falls.
// See docs/decisions/0046-members.md.
//
// Invariants, for the voters that stay:
//   - Most of them are sound, and their warm ones have caught up.
//   - The cold ones are a minority.

// hasSurplus reports whether a group has more voters than the setting wants.
func (m Map) hasSurplus(g Group) bool {
	return compat.At(m.FeatureLevel).FewerReplicas && len(g.Replicas) > m.WantedCopies()
}

// dropSurplus returns the move that drops the least useful voter of a group with too many, or nil.
func (p *round) dropSurplus(g *hostedGroup) *move {
	if !p.hasSurplus(g.Group) || g.settles {
		return nil
	}
	worst := -1
	for place := range g.Replicas {
		if p.canSpare(g, place) && (worst < 0 || p.compareUse(g, place, worst) <= 0) {
			worst = place
		}
	}
	if worst < 0 {
		return nil
	}
	return &move{group: g, from: worst, drops: true, why: fmt.Sprintf("is one too many for %s %d", ReplicasSetting, p.WantedCopies())}
}

// canSpare reports whether the invariants hold without the replica at a place.
func (p *round) canSpare(g *hostedGroup, spare int) bool {
	voters := len(g.Replicas) - 1
	var working, cold int
	for place := range g.Replicas {
		if place == spare {
			continue
		}
		if g.cold[place] {
			cold++
		}
		if p.works(g, place) {
			working++
		}
	}
	return 2*working > voters && cold <= mostCold(voters)
}

// works reports whether the replica at a place is sound and, if it is warm, has caught up.
func (p *round) works(g *hostedGroup, place int) bool {
	r := g.Replicas[place]
	return p.isSound(g.ID, r) && (g.cold[place] || p.Awake == nil || p.Awake[Site{g.ID, r.Node}])
}

// compareUse is negative if a group needs the replica at place a less than the one at b.
func (p *round) compareUse(g *hostedGroup, a, b int) int {
	first := &p.hosts[g.nodes[a]]
	second := &p.hosts[g.nodes[b]]
	return cmp.Or(
		falseFirst(p.works(g, a), p.works(g, b)),
		falseFirst(first.fit, second.fit),
		cmp.Compare(p.neighbours(g, second, b), p.neighbours(g, first, a)),
		falseFirst(!g.cold[a], !g.cold[b]),
		cmp.Compare(second.weight/second.size, first.weight/first.size),
	)
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

func (p *round) beginDrop(m *move) {
	dropped := m.group.Replicas[m.from]
	p.found = append(p.found, Proposal{m.group.ID, Change{Drop: &dropped, Surplus: true, Why: m.why}})
	p.startDrop(m.group, m.from)
}

// startDrop counts the replica at a place as dropped. Its node takes no other one until its memory is free.
func (p *round) startDrop(g *hostedGroup, place int) {
	g.changes = true
	p.room--
	p.hosts[g.nodes[place]].takes = true
	p.count(g, -1)
	g.Replicas = slices.Delete(slices.Clone(g.Replicas), place, place+1)
	g.nodes = slices.Delete(g.nodes, place, place+1)
	g.cold = slices.Delete(g.cold, place, place+1)
	p.count(g, 1)
}

// checkSurplus wants a change that does nothing but drop one of several voters.
func (m Map) checkSurplus(g Group) error {
	c := g.Change
	dropsVoter := c.Drop != nil && slices.Contains(g.Replicas, *c.Drop) && len(g.Replicas) > 1
	if !dropsVoter || c.Add.Node != "" || c.Child != nil || c.Keep || !compat.At(m.FeatureLevel).FewerReplicas {
		return refuse("change", "that of group %d must only drop one of several voters, from feature level %d on", g.ID, op.FewerReplicas)
	}
	return nil
}
