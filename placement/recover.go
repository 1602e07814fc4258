package placement

import "slices"

// recoveredAhead is how many maps the lost nodes may have made that a recovered meta group does not know.
const recoveredAhead = 1 << 20

// WithRecovered lets a group go on from its replica on a node alone, since the others are lost. The replica becomes warm, so
// it refuses a witness.
func (m Map) WithRecovered(group uint64, node string) (Map, error) {
	i, found := m.Groups.find(group)
	if !found {
		return m, refuse("group", "%d is not in the cluster", group)
	}
	old, found := m.Groups[i].Member(node)
	if !found {
		return m, refuse("node", "%.100q has no replica of group %d", node, group)
	}
	if m.Nodes.IsWitness(node) {
		return m, refuse("node", "%s is a witness, and cannot serve group %d: restart it without --witness and with enough memory", node, group)
	}
	m.Epoch++
	m.Groups = slices.Clone(m.Groups)
	g := &m.Groups[i]
	g.Cold = nil
	g.Strays = nil
	g.Replicas, g.Readers, g.Revived, g.Change = []Replica{{Node: node, Generation: m.Epoch}}, nil, &old, nil
	return m, nil
}

// CheckRecovery returns an error if a group cannot recover from its replica on a node: because of [Map.WithRecovered], or because the replica
// is cold, and the limits that make room for it would evict records of other groups.
func (pl Planner) CheckRecovery(group uint64, node string) error {
	next, err := pl.cluster.WithRecovered(group, node)
	if err != nil {
		return err
	}
	before, after := pl.cluster.limits(), next.WithLimits().limits()
	for _, g := range pl.cluster.Groups {
		if after[g.ID] < min(before[g.ID], pl.report.Logical[g.ID]) {
			return refuse("node", "%s has group %d only on disk, and room for it in memory would evict keys of group %d: "+
				"restart it with more --memory, delete keys, or set a lower max-bytes", node, group, g.ID)
		}
	}
	return nil
}

// WithSurvivors is the map for a cluster that has lost the majority of its meta group. Only the nodes in survivors are left. The
// first one has the meta group, and revives the groups that have lost their majority, as far as it has a replica of them.
// lost are the groups that nobody of them has. If the first one is a witness and revives a group, it becomes a data node.
func (m Map) WithSurvivors(survivors []string) (next Map, revived, lost []uint64) {
	m.Epoch += recoveredAhead
	m.Nodes, m.Deciders = slices.Clone(m.Nodes), survivors[:1]
	for i := range m.Nodes {
		if !slices.Contains(survivors, m.Nodes[i].ID) {
			m.Nodes[i].State = Lost
		}
	}
	for _, g := range m.Groups {
		voters := slices.DeleteFunc(slices.Clone(g.Replicas), m.Nodes.gone)
		_, here := g.Member(survivors[0])
		switch {
		case 2*len(voters) > len(g.Replicas):
		case here:
			first, _ := m.Nodes.find(survivors[0])
			m.Nodes[first].Witness = false
			m, _ = m.WithRecovered(g.ID, survivors[0]) // it has a replica there
			revived = append(revived, g.ID)
		case len(slices.DeleteFunc(g.Members(), m.Nodes.gone)) == 0:
			lost = append(lost, g.ID)
		}
	}
	return m, revived, lost
}
