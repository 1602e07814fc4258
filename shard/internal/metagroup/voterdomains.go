package metagroup

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// The meta group forms before its nodes know each other's zones. If one zone then has a majority of its voters, the leader adds a voter
// in another zone, and removes one from the fullest. It does the same for machines.

// voterDomains describes the voters of the meta group.
type voterDomains struct {
	cluster placement.Map
	voters  []placement.Replica
}

func newVoterDomains(cluster placement.Map, members []consensus.Member) voterDomains {
	d := voterDomains{cluster: cluster}
	for _, m := range members {
		if m.Votes {
			d.voters = append(d.voters, m.Replica)
		}
	}
	return d
}

func (d voterDomains) zoneOf(r placement.Replica) string {
	node, _ := d.cluster.Node(r.Node)
	return node.Zone
}

func (d voterDomains) machineOf(r placement.Replica) string {
	node, _ := d.cluster.Node(r.Node)
	return node.Machine
}

// inZone counts the voters in the zone of a replica.
func (d voterDomains) inZone(r placement.Replica) (count int) {
	for _, voter := range d.voters {
		if d.zoneOf(voter) == d.zoneOf(r) {
			count++
		}
	}
	return count
}

// onMachine counts the voters on the machine of a replica. It is 0 if that is unknown.
func (d voterDomains) onMachine(r placement.Replica) (count int) {
	for _, voter := range d.voters {
		if d.machineOf(r) != "" && d.machineOf(voter) == d.machineOf(r) {
			count++
		}
	}
	return count
}

func (d voterDomains) compare(a, b placement.Replica) int {
	return cmp.Or(d.inZone(a)-d.inZone(b), d.onMachine(a)-d.onMachine(b))
}

// witnesses returns the voters that are witnesses.
func (d voterDomains) witnesses() []placement.Replica {
	return slices.DeleteFunc(slices.Clone(d.voters), func(r placement.Replica) bool { return !d.cluster.Nodes.IsWitness(r.Node) })
}

// surplus returns the last voter on the fullest machine of the fullest zone, other than self. There must be two voters.
func (d voterDomains) surplus(self string) placement.Replica {
	others := slices.DeleteFunc(slices.Clone(d.voters), func(r placement.Replica) bool { return r.Node == self })
	slices.Reverse(others)
	return slices.MaxFunc(others, d.compare)
}

// inBetterZone returns a spare member that should vote in place of one in a zone with a majority. All voters must be reachable.
func (d voterDomains) inBetterZone(spare []placement.Replica, reachable func(node string) bool) (next placement.Replica, found bool) {
	spare = slices.DeleteFunc(slices.Clone(spare), func(r placement.Replica) bool { return !d.hasDataVoters(d.zoneOf(r)) })
	unsound := slices.ContainsFunc(d.voters, func(r placement.Replica) bool { return d.zoneOf(r) == "" || !reachable(r.Node) })
	if len(spare) == 0 || len(d.voters) == 0 || unsound {
		return next, false
	}
	next = slices.MinFunc(spare, d.compare)
	crowded := slices.MaxFunc(d.voters, d.compare)
	hasMajority := 2*d.inZone(crowded) > len(d.voters)
	return next, hasMajority && d.inZone(crowded) > d.inZone(next)+1
}

// hasDataVoters is false for a distant zone that has only readers.
func (d voterDomains) hasDataVoters(zone string) bool {
	inZone := func(r placement.Replica) bool { return d.zoneOf(r) == zone }
	return zone != "" && slices.ContainsFunc(d.cluster.Groups, func(g placement.Group) bool { return slices.ContainsFunc(g.Replicas, inZone) })
}

// onBetterMachine is inBetterZone for a machine with a majority.
func (d voterDomains) onBetterMachine(spare []placement.Replica, reachable func(node string) bool, self string) (next placement.Replica, found bool) {
	crowded := slices.IndexFunc(d.voters, func(r placement.Replica) bool { return 2*d.onMachine(r) > len(d.voters) })
	if crowded < 0 || slices.ContainsFunc(d.voters, func(r placement.Replica) bool { return !reachable(r.Node) }) {
		return next, false
	}
	for _, r := range slices.SortedStableFunc(slices.Values(spare), d.compare) {
		distant := d.zoneOf(r) != "" && !d.hasDataVoters(d.zoneOf(r))
		if distant || d.machineOf(r) == "" || d.onMachine(r)+1 >= d.onMachine(d.voters[crowded]) {
			continue
		}
		after := voterDomains{cluster: d.cluster, voters: append(slices.Clone(d.voters), r)}
		if d.machineOf(after.surplus(self)) == d.machineOf(d.voters[crowded]) { // otherwise the zones would undo it
			return r, true
		}
	}
	return next, false
}
