package placement

import (
	"maps"
	"slices"
)

// The planner adds a replica only where that evicts nothing, so a full cache would never get more of them. With the operator's consent,
// [Map.Ceiling] lowers the limits first. The groups evict, and then the replicas fit.

// AllowEviction follows a value of the setting replicas, as in "3 evict". It permits evictions that make room for the replicas.
const AllowEviction = " evict"

// CeilingForReplicas returns the capacity at which the missing replicas fit, and how many logical bytes the groups would evict for it.
// It fails if they cannot evict enough.
func (pl Planner) CeilingForReplicas() (ceiling, evicted int64, err error) {
	unbalanced := pl.cluster
	unbalanced.Settings.Unbalanced = 1 // moves and splits for room come only after the replicas
	empty := pl.report
	empty.Logical = nil
	_, after := NewPlanner(unbalanced, empty).Foresee()
	ceiling = after.WithLimits().Capacity()
	lowered := pl.cluster.WithCeiling(ceiling).WithLimits()
	limits := lowered.limits()
	pl.report.Logical = maps.Clone(pl.report.Logical)
	usages := pl.measuredUsage()
	fits := true
	for _, g := range pl.cluster.Groups {
		usage, measured := usages[g.ID]
		if !measured {
			return 0, 0, refuse(ReplicasSetting, "the nodes have no room for %d replicas of all records, and group %d does not report what it can evict: see ringraft cluster status",
				pl.cluster.WantedCopies(), g.ID)
		}
		fits = fits && usage.Kept <= limits[g.ID]
		if usage.Bytes > limits[g.ID] {
			evicted += usage.Bytes - limits[g.ID]
		}
		if pl.report.Logical[g.ID] > limits[g.ID] {
			pl.report.Logical[g.ID] = limits[g.ID]
		}
	}
	if !fits || NewPlanner(lowered, pl.report).LacksRoom() {
		return 0, 0, refuse(ReplicasSetting, "the nodes have no room for %d replicas of the records that maxmemory-policy %s and the rules keep: add nodes or memory first, or delete keys",
			pl.cluster.WantedCopies(), pl.cluster.Settings.Policy())
	}
	return ceiling, evicted, nil
}

// WithCeiling sets [Map.Ceiling], and ends the loans of memory.
func (m Map) WithCeiling(ceiling int64) Map {
	loans := map[uint64]*Shares{}
	for _, g := range m.Groups {
		loans[g.ID] = Shares{Quotas: m.Groups.loansOf(g.ID).Quotas}.orNil()
	}
	m = m.withLoans(loans)
	m.Ceiling = ceiling
	m.Epoch++
	return m
}

// underCeiling lowers a limit of the largest group to what the ceiling allows.
func (m Map) underCeiling(limit, largest int64) int64 {
	if m.Ceiling <= 0 {
		return limit
	}
	return min(limit, scale(m.Ceiling, largest, wholeShare))
}

// awaitsReplicas reports whether a group has fewer replicas than the setting and the nodes allow.
func (m Map) awaitsReplicas() bool {
	wanted := min(m.WantedCopies(), m.PossibleCopies())
	return slices.ContainsFunc(m.Groups, func(g Group) bool { return m.Nodes.Copied(g) < wanted })
}
