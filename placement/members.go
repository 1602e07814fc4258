package placement

import "slices"

// maxVoters is how many nodes vote in the meta group.
const maxVoters = 5

// VotersOf returns how many nodes of a cluster vote in the meta group.
func VotersOf(nodes int) int {
	voters := min(nodes, maxVoters)
	if voters > 2 && voters%2 == 0 {
		voters--
	}
	return voters
}

// Voters returns the nodes that vote in the meta group.
func (m Map) Voters() []string {
	if len(m.Deciders) > 0 {
		return m.Deciders
	}
	var ids []string
	for _, n := range m.Nodes[:VotersOf(len(m.Nodes))] {
		ids = append(ids, n.ID)
	}
	return ids
}

// WithVoters notes which nodes vote in the meta group.
func (m Map) WithVoters(ids []string) Map {
	if !slices.Equal(m.Voters(), ids) {
		m.Deciders = ids
		m.Epoch++
	}
	return m
}

// WithJoined adds a node that comes with an empty data directory. A node of that name must be lost.
func (m Map) WithJoined(n Node) (Map, error) {
	if err := CheckNodeID(n.ID); err != nil {
		return m, err
	}
	i, found := m.Nodes.find(n.ID)
	switch {
	case found && m.Nodes[i].Incarnation == n.Incarnation && m.Nodes[i].State != Lost:
		return m, nil // it asks again
	case found && m.Nodes[i].State != Lost:
		return m, refuse("id", "%s is in the cluster with another data directory; if that is gone, run ringraft cluster replace %s", n.ID, n.ID)
	case found && m.Nodes[i].Incarnation == n.Incarnation:
		return m, refuse("id", "%s was replaced; it must come back with an empty data directory", n.ID)
	case !found && len(m.Nodes) >= MaxNodes:
		return m, refuse("nodes", "there are %d already, the limit", MaxNodes)
	}
	if n.Witness {
		if err := m.CheckWitness(n.ID); err != nil {
			return m, err
		}
	}
	m.Epoch++
	if !found && !n.Witness {
		m.SplitsOnDemand = false
	}
	n.Joined, n.State = m.Epoch, Member
	m.Nodes = put(m.Nodes, i, found, n.withoutUnusedRoom())
	return m.withColdWitnesses(), nil
}

// WithState changes what a node is to the cluster.
func (m Map) WithState(node string, s NodeState) (Map, error) {
	i, found := m.Nodes.find(node)
	switch {
	case !found:
		return m, refuse("node", "%.100q is not in the cluster", node)
	case m.Nodes[i].State == s:
		return m, nil
	case m.Nodes[i].State == Lost:
		return m, refuse("node", "%s is being replaced; start it with an empty data directory and --join, or run ringraft cluster remove %s", node, node)
	}
	m.Nodes = slices.Clone(m.Nodes)
	m.Nodes[i].State = s
	m.Epoch++
	for _, g := range m.Groups {
		if s != Member && g.Change.adds(node) {
			m = m.WithoutChange(g.ID, g.Change.ID, false)
		}
	}
	return m, nil
}

// WithoutNode removes a node that has no replicas.
func (m Map) WithoutNode(node string) (Map, error) {
	i, found := m.Nodes.find(node)
	if !found {
		return m, nil
	}
	for _, g := range m.Groups {
		if _, found := g.Member(node); found || g.Change.adds(node) {
			return m, refuse("node", "%s still has a replica of group %d: run ringraft cluster drain %s first, or replace if it is lost", node, g.ID, node)
		}
	}
	if slices.Contains(m.Voters(), node) {
		return m, refuse("node", "%s still votes in the meta group: run ringraft cluster drain %s first, or replace if it is lost", node, node)
	}
	m.Nodes = slices.Delete(slices.Clone(m.Nodes), i, i+1)
	m.Epoch++
	return m, nil
}

// WithChange begins a change of a group. It does nothing if another one is in progress, or if a node that should get a replica
// has begun to leave since the change was planned. If a reader is to vote, it keeps its data.
func (m Map) WithChange(group uint64, c Change) (Map, error) {
	i, found := m.Groups.find(group)
	if !found {
		return m, refuse("group", "%d is not in the cluster", group)
	}
	if m.Groups[i].Change != nil || slices.ContainsFunc(m.Nodes, func(n Node) bool { return n.State != Member && c.adds(n.ID) }) {
		return m, nil
	}
	if c.Roles != nil {
		return m.withRoles(i, *c.Roles), nil
	}
	if c.Surplus && !m.hasSurplus(m.Groups[i]) { // the setting was raised again
		return m, nil
	}
	m.Epoch++
	c.ID = m.Epoch
	c.Reader = c.Reader || c.Surplus
	c.Cold = c.Cold || m.Nodes.IsWitness(c.Add.Node)
	if reader, found := m.Groups[i].reader(c.Add.Node); found && !c.Reader {
		c.Add = reader
	} else if c.Add.Node != "" {
		c.Add.Generation = m.Epoch
	}
	if c.Child != nil {
		child, err := m.born(group, *c.Child)
		if err != nil {
			return m, err
		}
		c.Child = child
	}
	m.Groups = slices.Clone(m.Groups)
	m.Groups[i].Change = &c
	return m, nil
}

// adds reports whether a change, which may be nil, puts a replica on a node.
func (c *Change) adds(node string) bool {
	return c != nil && (c.Add.Node == node || c.Child != nil && placeOf(c.Child.Replicas, node) >= 0)
}

// ofReaders reports whether a change concerns only replicas without a vote.
func (c *Change) ofReaders() bool { return c.Reader && !c.Surplus }

// WithoutChange ends the change with an id. If it is done, the replicas of the group are others now, or it has a child.
func (m Map) WithoutChange(group, id uint64, done bool) Map { return m.WithChild(group, id, done, 0) }

// WithChild is WithoutChange for a split. at is the index of the parent's log at which the slots have left.
func (m Map) WithChild(group, id uint64, done bool, at uint64) Map {
	i, found := m.Groups.find(group)
	if !found || m.Groups[i].Change == nil || m.Groups[i].Change.ID != id {
		return m
	}
	m.Groups = slices.Clone(m.Groups)
	g := &m.Groups[i]
	g.Strays = m.straysAfter(*g, done)
	c, moved := g.Change, g.afterMove()
	g.Change = nil
	switch {
	case !done:
	case c.Child != nil:
		m = m.publish(group, *c.Child, at)
	case c.ofReaders():
		g.Readers = c.in(g.Readers)
	default:
		*g = moved
	}
	m.Epoch++
	return m
}

// afterMove returns the group after a change of its voters. Without such a change, it returns the group itself.
func (g Group) afterMove() Group {
	c := g.Change
	if c == nil || c.Child != nil || c.ofReaders() {
		return g
	}
	g.Change = nil
	g.Replicas = c.in(g.Replicas)
	g.Readers = slices.DeleteFunc(slices.Clone(g.Readers), func(r Replica) bool { return r == c.Add })
	if c.Keep && c.Drop != nil {
		g.Readers = append(g.Readers, *c.Drop)
	}
	cold := slices.DeleteFunc(slices.Clone(g.Cold), func(node string) bool { return node == c.Add.Node })
	if c.Cold {
		cold = append(cold, c.Add.Node)
	}
	return g.withCold(cold)
}

// in returns replicas after the change. The new one gets the place of the old one.
func (c Change) in(replicas []Replica) []Replica {
	replicas = slices.Clone(replicas)
	at := slices.IndexFunc(replicas, func(r Replica) bool { return c.Drop != nil && r == *c.Drop })
	switch {
	case c.Add.Node == "" && at >= 0:
		return slices.Delete(replicas, at, at+1)
	case c.Add.Node == "":
		return replicas
	case at >= 0:
		replicas[at] = c.Add
		return replicas
	}
	return append(replicas, c.Add)
}

// Same reports whether two versions of a group have the same replicas and the same change.
func (g Group) Same(other Group) bool {
	sameChange := g.Change == other.Change || g.Change != nil && other.Change != nil && g.Change.ID == other.Change.ID
	return g.ID == other.ID && slices.Equal(g.Replicas, other.Replicas) && slices.Equal(g.Readers, other.Readers) && sameChange
}

// WantedCopies returns how many replicas each group should have.
func (m Map) WantedCopies() int {
	if m.Copies != 0 {
		return m.Copies
	}
	most := 0
	for _, g := range m.Groups {
		most = max(most, len(g.Replicas))
	}
	return most
}
