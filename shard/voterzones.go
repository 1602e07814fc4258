package shard

import (
	"slices"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
)

// The meta group forms before its nodes know each other's zones. If one zone then has a majority of its voters, the leader adds a voter
// in another zone, and removes one from the fullest.

// voterZones describes the voters of the meta group.
type voterZones struct {
	cluster placement.Map
	voters  []placement.Replica
	counts  map[string]int // by zone
}

func newVoterZones(cluster placement.Map, members []consensus.Member) voterZones {
	z := voterZones{cluster: cluster, counts: map[string]int{}}
	for _, m := range members {
		if m.Votes {
			z.voters = append(z.voters, m.Replica)
			z.counts[z.zoneOf(m.Replica)]++
		}
	}
	return z
}

func (z voterZones) zoneOf(r placement.Replica) string {
	node, _ := z.cluster.Node(r.Node)
	return node.Zone
}

func (z voterZones) compare(a, b placement.Replica) int {
	return z.counts[z.zoneOf(a)] - z.counts[z.zoneOf(b)]
}

// witnesses returns the voters that are witnesses.
func (z voterZones) witnesses() []placement.Replica {
	return slices.DeleteFunc(slices.Clone(z.voters), func(r placement.Replica) bool { return !z.cluster.IsWitness(r.Node) })
}

// surplus returns the last voter of the fullest zone, other than self. There must be two voters.
func (z voterZones) surplus(self string) placement.Replica {
	others := slices.DeleteFunc(slices.Clone(z.voters), func(r placement.Replica) bool { return r.Node == self })
	slices.Reverse(others)
	return slices.MaxFunc(others, z.compare)
}

// better returns a spare member that should vote in place of one in a zone with a majority. All voters must be reachable.
func (z voterZones) better(spare []placement.Replica, reachable func(node string) bool) (next placement.Replica, found bool) {
	spare = slices.DeleteFunc(slices.Clone(spare), func(r placement.Replica) bool { return !z.hasDataVoters(z.zoneOf(r)) })
	unsound := slices.ContainsFunc(z.voters, func(r placement.Replica) bool { return z.zoneOf(r) == "" || !reachable(r.Node) })
	if len(spare) == 0 || len(z.voters) == 0 || unsound {
		return next, false
	}
	next = slices.MinFunc(spare, z.compare)
	crowded := slices.MaxFunc(z.voters, z.compare)
	hasMajority := 2*z.counts[z.zoneOf(crowded)] > len(z.voters)
	return next, hasMajority && z.compare(crowded, next) > 1
}

// hasDataVoters is false for a distant zone that has only readers.
func (z voterZones) hasDataVoters(zone string) bool {
	inZone := func(r placement.Replica) bool { return z.zoneOf(r) == zone }
	return zone != "" && slices.ContainsFunc(z.cluster.Groups, func(g placement.Group) bool { return slices.ContainsFunc(g.Replicas, inZone) })
}
