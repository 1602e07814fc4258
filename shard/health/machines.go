package health

import (
	"slices"

	"github.com/ringraft/ringraft/placement"
)

// checkMachines finds the groups that survive the loss of any node, but not of any machine. It returns the machines by node.
func (d *diagnosis) checkMachines(m placement.Map) (machines map[string]string) {
	machines = map[string]string{}
	for _, n := range m.Nodes {
		if n.Machine != "" {
			machines[n.ID] = n.Machine
		}
	}
	if len(machines) == 0 || unreplicated(m) {
		return nil
	}
	for _, group := range sortedKeys(d.groups) {
		voters := d.groups[group]
		for _, voter := range voters {
			together := slices.DeleteFunc(slices.Clone(voters), func(node string) bool { return machines[node] != machines[voter] })
			if machines[voter] != "" && len(voters) > 2 && 2*len(together) >= len(voters) {
				d.add(SharedMachine, group, together...)
				break
			}
		}
	}
	return machines
}

// sharing returns the sentence of SharedMachine.
func (p Problem) sharing(machine string) string {
	return GroupsHave(p.Groups) + " a majority on " + machine + ", which runs " + names(p.Nodes) +
		": move one of these nodes to another machine, or add a node on one; if other machines only lack room, lower max-bytes"
}
