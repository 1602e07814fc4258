package caller

import (
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
)

// table is a cluster map, prepared for routing. A new map gets a new table. Only what a group knows
// of its leader changes in place.
type table struct {
	cluster placement.Map
	// isTooOld is that of cluster. Each request asks for it.
	isTooOld bool
	slots    [op.Slots]*group
	groups   []*group
	nodes    map[string]node // by id
	open     []node          // for reads that any node may answer
	// groupSlots has one slot of each group that has any.
	groupSlots map[uint64]uint16
	// meta is the target of cluster operations. Any node answers them, or names the node that does.
	meta *group
	// replaced is closed when there is a newer table.
	replaced chan struct{}
}

// group lists where a group's replicas are: first those that can lead, in order of preference, and then the readers. It has no cold ones.
type group struct {
	id       uint64
	since    uint64 // the index of the split that made the group, in its parent's log; 0 if none did
	replicas []node
	voters   int    // how many of them can lead
	near     uint64 // bit i: replicas[i] is in the caller's zone
	sessions *sessions
	leader   atomic.Pointer[node]   // the node that probably leads
	detour   atomic.Pointer[detour] // nil while the client reaches the leader
	turn     atomic.Uint32          // distributes local reads
	line     line                   // of calls while nobody leads
	// atHand means that replicas[0] is the node in which the caller runs. It is always asked first,
	// because it knows the leader.
	atHand bool
}

func (c *Caller) newGroupLocked(id uint64, m *placement.Map, voters, readers []node) *group {
	g := &group{
		id: id, replicas: slices.Concat(voters, readers), voters: len(voters),
		sessions: c.sessionsLocked(id), atHand: c.inside != nil,
		line: line{first: make(chan struct{}, 1)},
	}
	g.leader.Store(&g.replicas[0])
	zone := c.zone(m)
	for i, n := range g.replicas {
		if at, _ := m.Node(n.name()); zone != "" && at.Zone == zone {
			g.near |= 1 << i
		}
	}
	return g
}

// isNear reports whether a replica is in the caller's zone.
func (g *group) isNear(n node) bool {
	i := slices.Index(g.replicas, n)
	return i >= 0 && g.near&(1<<i) != 0
}

// zone returns where the caller is, or "".
func (c *Caller) zone(m *placement.Map) string {
	if c.inside == nil {
		return c.cfg.Zone
	}
	here, _ := m.Node(c.inside.ID())
	return here.Zone
}

// newTableLocked prepares a valid map for routing. It keeps what old knows of leaders. old may be nil.
func (c *Caller) newTableLocked(m placement.Map, old *table) *table {
	t := &table{
		cluster: m, nodes: make(map[string]node, len(m.Nodes)), groupSlots: make(map[uint64]uint16, len(m.Groups)), replaced: make(chan struct{}),
		isTooOld: m.IsTooOld(),
	}
	var all, first []node
	for _, n := range m.Nodes {
		t.nodes[n.ID] = c.network.nodeOf(n)
		all = append(all, t.nodes[n.ID])
	}
	t.open = t.openTo(c.zone(&m))
	if c.inside != nil {
		first = []node{c.inside.here}
		all = first
	}
	t.meta = c.newGroupLocked(0, &m, all[:min(len(all), maxTried)], nil)
	byID := map[uint64]*group{0: t.meta} // it stands for all groups while there is no map
	for _, g := range m.Groups {
		byID[g.ID] = c.newGroupLocked(g.ID, &m, slices.Concat(first, t.others(warmVoters(g), first)), t.others(g.Readers, first))
		byID[g.ID].since = g.Since
		t.groups = append(t.groups, byID[g.ID])
	}
	for slot := range t.slots {
		t.slots[slot] = byID[m.GroupOf(uint16(slot))]
		t.groupSlots[t.slots[slot].id] = uint16(slot)
	}
	if old != nil {
		for _, was := range append(old.groups, old.meta) {
			leader := *was.leader.Load()
			if g := byID[was.id]; g != nil && slices.Contains(g.replicas, leader) {
				g.presume(leader)
			}
		}
	}
	return t
}

// warmVoters leaves out cold replicas, which would only forward. A group that is being recovered may have no others.
func warmVoters(g placement.Group) []placement.Replica {
	warm := slices.DeleteFunc(slices.Clone(g.Replicas), func(r placement.Replica) bool { return slices.Contains(g.Cold, r.Node) })
	if len(warm) == 0 {
		return g.Replicas
	}
	return warm
}

// others returns the nodes of replicas, without some.
func (t *table) others(replicas []placement.Replica, without []node) (nodes []node) {
	for _, r := range replicas {
		if n := t.nodes[r.Node]; !slices.Contains(without, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// hasAddress reports whether the map has a node with this address.
func (t *table) hasAddress(address string) bool {
	return slices.ContainsFunc(t.cluster.Nodes, func(n placement.Node) bool { return n.Native == address })
}

// groupOf returns the group that serves o. It returns false if the slots are not all in one group.
func (t *table) groupOf(o op.Op) (*group, bool) {
	routed, ok := o.(op.Routed)
	if !ok || routed.NumSlots() == 0 { // any node refuses these
		return t.meta, true
	}
	if len(t.groups) == 1 {
		return t.slots[0], true
	}
	if spans(o) {
		return t.slots[txnop.Home(t.cluster.Hash, o.(txnop.Txn))], true
	}
	g := t.slots[t.cluster.Hash.SlotAt(routed, 0)]
	for i := 1; i < routed.NumSlots(); i++ {
		if t.slots[t.cluster.Hash.SlotAt(routed, i)] != g {
			return nil, false
		}
	}
	return g, true
}

// silent returns the nodes that can lead the group and cannot be reached.
func (g *group) silent() (nodes []string) {
	for _, n := range g.replicas[:g.voters] {
		if n.lost() {
			nodes = append(nodes, n.name())
		}
	}
	return nodes
}

// presume notes that n probably leads, because it has served what only a leader serves.
func (g *group) presume(n node) {
	if *g.leader.Load() != n && !g.atHand {
		g.leader.Store(new(n))
	}
}

// doubt notes that n probably does not lead. The next replica is asked first then.
func (g *group) doubt(n node) {
	presumed := g.leader.Load()
	if *presumed != n || g.atHand {
		return
	}
	next := slices.Index(g.replicas, n) + 1
	g.leader.CompareAndSwap(presumed, &g.replicas[next%g.voters])
}
