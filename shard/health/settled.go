package health

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// Settled reports whether nothing moves, and nothing is about to. The map must be newer than the answers, and these must be
// from all nodes.
func Settled(m placement.Map, answers []clusterop.NodeStatus) bool {
	for _, n := range m.Nodes {
		if n.State != placement.Member && (has(m, n.ID) || slices.Contains(m.Voters(), n.ID)) {
			return false
		}
	}
	for _, a := range answers {
		if slices.ContainsFunc(a.Silent, func(s clusterop.Silence) bool { return s.Kept == "" }) {
			return false
		}
	}
	changing := slices.ContainsFunc(m.Groups, func(g placement.Group) bool { return g.Change != nil || g.Undivided })
	report := NewReport(answers)
	changing = changing || len(report.Dormant) > 0 || !rolesFollowed(m, answers)
	report.Awake, report.Cold = nil, nil // a replica that has to go cold counts even while the others catch up
	return !changing && m.Wanted <= len(m.Groups) && len(m.Lost()) == 0 && allKnowTheMap(answers) && len(placement.NewPlanner(m, report).Next()) == 0
}

// NewReport returns what [placement.Planner.Next] has to know, from the status of all nodes.
func NewReport(answers []clusterop.NodeStatus) placement.Report {
	report := placement.Report{Silent: map[string]bool{}, Unfit: map[string]bool{}, Broken: map[placement.Site]bool{}, Outdated: map[placement.Site]bool{}, Bytes: map[uint64]int64{}, Memory: map[string]int64{}, Logical: map[uint64]int64{}}
	report.Usage, report.Shedding = usageOfGroups(answers)
	report.Dormant = map[uint64]bool{}
	report.Absent = map[string]bool{}
	report.Awake, report.Cold = roles(answers)
	for _, s := range answers {
		report.Standalone = report.Standalone || s.Standalone
		report.ClusterPort = report.ClusterPort || s.RedisCluster != ""
		report.Silent[s.Node], report.Unfit[s.Node], report.Memory[s.Node] = s.State == StateDown, s.State != StateUp, s.Memory
		for _, silence := range s.Silent {
			report.Absent[silence.Node] = silence.For >= placement.WakeAfter.Milliseconds()
		}
		for _, r := range s.Replicas {
			report.Bytes[r.Group] = max(report.Bytes[r.Group], r.MemoryUsed)
			report.Logical[r.Group] = max(report.Logical[r.Group], r.Bytes)
			if r.Dormant {
				report.Dormant[r.Group] = true
			}
			if isDamaged(r) && !hasLeader(r.Group, answers) {
				continue // its files stay: replicas that are still starting may be damaged too
			}
			if inQuarantine(r.Role) {
				site := placement.Site{Group: r.Group, Node: s.Node}
				report.Broken[site] = true
				report.Outdated[site] = r.Role == RoleOutdated || isDamaged(r)
			}
		}
	}
	return report
}

// roles returns [placement.Report.Awake] and Cold. A replica that is starting, or far behind, is neither.
func roles(answers []clusterop.NodeStatus) (awake, cold map[placement.Site]bool) {
	leaders := map[uint64]clusterop.ReplicaStatus{}
	for _, s := range answers {
		for _, r := range s.Replicas {
			if r.Role == RoleLeader && r.Term >= leaders[r.Group].Term {
				leaders[r.Group] = r
			}
		}
	}
	awake, cold = map[placement.Site]bool{}, map[placement.Site]bool{}
	for _, s := range answers {
		for _, r := range s.Replicas {
			site := placement.Site{Group: r.Group, Node: s.Node}
			leader, led := leaders[r.Group]
			cold[site] = onlyOnDisk(r)
			awake[site] = !cold[site] && led && follows(r, leader)
		}
	}
	return awake, cold
}

// usageOfGroups returns [placement.Report.Usage] and Shedding, from the newest replica of each group.
func usageOfGroups(answers []clusterop.NodeStatus) (settled, shedding map[uint64]placement.Usage) {
	settled = map[uint64]placement.Usage{}
	shedding = map[uint64]placement.Usage{}
	for _, replicas := range clusterop.ReplicasByGroup(answers) {
		led := slices.ContainsFunc(replicas, func(r *clusterop.ReplicaStatus) bool { return r.Role == RoleLeader })
		newest := replicas[0]
		if !led || newest.Rules == nil || newest.Rules.Applying {
			continue
		}
		usage := placement.Usage{Applied: newest.Applied, Bytes: newest.Bytes, LargestSlot: newest.LargestSlot, Prefixes: map[string]int64{}}
		usage.Kept = newest.Kept
		usage.KeptPrefixes = newest.Rules.Kept
		usage.Staged = newest.Staged
		usage.Recency = recencyOf(replicas)
		usage.Held = newest.MemoryHeld + newest.SessionBytes
		for _, s := range newest.Rules.Rules {
			if !s.Default {
				usage.Prefixes[s.Prefix] = s.Bytes
			}
		}
		if newest.Shedding {
			shedding[newest.Group] = usage
		} else {
			settled[newest.Group] = usage
		}
	}
	return settled, shedding
}

// recencyOf returns the report of a group's leader. Without one, the group does not give way to others.
func recencyOf(replicas []*clusterop.ReplicaStatus) recency.Report {
	for _, r := range replicas {
		if r.Rules == nil || r.Rules.Recency == nil {
			continue
		}
		var report recency.Report
		err := op.DecodeDetail(r.Rules.Recency, &report)
		if err == nil {
			return report
		}
	}
	return recency.Report{}
}

// allKnowTheMap reports whether all nodes that answer have the newest map. Otherwise a change may have been decided that the map
// of the node that was asked does not show.
func allKnowTheMap(answers []clusterop.NodeStatus) bool {
	var newest uint64
	led := false
	for _, s := range answers {
		r := ReplicaIn(s, meta.Group)
		newest, led = max(newest, r.Commit), led || r.Role == RoleLeader
	}
	return led && !slices.ContainsFunc(answers, func(s clusterop.NodeStatus) bool {
		return s.State != StateDown && ReplicaIn(s, meta.Group).Applied < newest
	})
}

// has reports whether a map names a replica on a node.
func has(m placement.Map, node string) bool {
	return slices.ContainsFunc(m.Groups, func(g placement.Group) bool { _, found := g.Member(node); return found })
}
