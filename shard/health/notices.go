package health

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// This file has what is worth knowing of a healthy cluster. A notice never changes the state, since scripts wait for that.

// namedDomains is how many zones or machines get a notice each. More share one.
const namedDomains = 3

func (d *diagnosis) notices(m placement.Map) []string {
	zones := d.vitalDomains(m, "zone", func(n placement.Node) string { return n.Zone })
	machines := d.vitalDomains(m, "machine", func(n placement.Node) string {
		if d.blamed(SharedMachine, n.ID) {
			return ""
		}
		return n.Machine
	})
	return slices.Concat(zones, machines, d.unfitNodes())
}

// vitalDomains names the zones or machines without which a group has no majority.
func (d *diagnosis) vitalDomains(m placement.Map, kind string, domainOf func(placement.Node) string) (notices []string) {
	domains := map[string]string{} // by node
	for _, n := range m.Nodes {
		domains[n.ID] = domainOf(n)
	}
	stopped := map[string][]uint64{} // groups by domain
	for _, group := range sortedKeys(d.groups) {
		voters := map[string]int{}
		for _, node := range d.groups[group] {
			voters[domains[node]]++
		}
		for domain, inside := range voters {
			if domain != "" && 2*inside >= len(d.groups[group]) {
				stopped[domain] = append(stopped[domain], group)
			}
		}
	}
	advice := ": each group needs three replicas, with a majority outside any one " + kind
	if len(stopped) > namedDomains {
		return []string{"the loss of any one of the " + kind + "s " + names(sortedKeys(stopped)) + " would stop a group" + advice}
	}
	for _, domain := range sortedKeys(stopped) {
		notices = append(notices, "the loss of "+kind+" "+domain+" would stop "+groupNames(stopped[domain])+advice)
	}
	return notices
}

// unfitNodes says why nodes without a problem do not lead.
func (d *diagnosis) unfitNodes() (notices []string) {
	answering := 0
	probations := map[string][]int64{} // as other nodes report them, in ms
	for _, s := range d.nodes {
		if s.State != StateDown {
			answering++
		}
		for _, l := range s.Links {
			if l.Probation > 0 {
				probations[l.To] = append(probations[l.To], l.Probation)
			}
		}
	}
	for _, node := range sortedKeys(d.nodes) {
		s := d.nodes[node]
		switch {
		case s.State == StateDown || s.Fitness.Fault == clusterop.SlowDisk || d.blamed(BlockedPort, node) || d.blamed(LossyNode, node):
		case s.Fitness.Recovering:
			notices = append(notices, node+" leads again once it has been sound for a while; its last fault: "+s.Fitness.Reason)
		case s.Fitness.Fault != "":
			notices = append(notices, node+" is less fit to lead than other nodes: "+s.Fitness.Reason)
		case 2*len(probations[node]) >= answering:
			notices = append(notices, node+" keeps failing, so it leads again in "+Roughly(slices.Max(probations[node]))+": check its network and its log")
		case s.Fitness.Spreads:
			notices = append(notices, node+" has been short of processors, so the other nodes of its copyset lead some of its groups")
		}
	}
	return notices
}
