package group

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// encodedRules are the group's rules in the cluster map of an epoch.
type encodedRules struct {
	epoch uint64
	rules op.GroupRules
}

// RulesIn returns the rules that a map gives the group. Each tick and each status asks, so it encodes them once per map.
func (g *Group) RulesIn(m *placement.Map) op.GroupRules {
	if len(m.Rules) == 0 {
		return ""
	}
	known := g.rules.Load()
	if known == nil || known.epoch != m.Epoch {
		known = &encodedRules{m.Epoch, op.NewGroupRules(m.Rules, m.Slots.Count(g.ID)).WithQuotas(m.QuotasOf(g.ID))}
		g.rules.Store(known)
	}
	return known.rules
}
