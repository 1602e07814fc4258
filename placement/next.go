package placement

import "maps"

// Report is what [Planner.Next] has to know beside the map. All of it may be missing.
type Report struct {
	// Silent are the nodes that do not answer. Unfit are others that can take no replicas now: they are stopping, or their disk
	// is full.
	Silent, Unfit map[string]bool
	// Absent are the silent nodes that have been so for [WakeAfter].
	Absent map[string]bool
	// Awake are the replicas that serve their records from memory, and Cold are those that have not loaded them. If Awake is nil,
	// all replicas are as the map says.
	Awake, Cold map[Site]bool
	// Broken are the replicas in quarantine.
	Broken map[Site]bool
	// Outdated are the broken replicas that only lack their last writes, or have damaged files. A new copy on the same node cures them.
	Outdated map[Site]bool
	// Bytes is the size of each group. Memory is what each node has for its replicas, in bytes. A node without an entry counts
	// as equal to the others.
	Bytes  map[uint64]int64
	Memory map[string]int64
	// Logical is the logical bytes of each group. It takes the place of Bytes and Memory while limits are automatic.
	Logical map[uint64]int64
	// Usage has the groups that hold only their own records, and have counted them.
	Usage map[uint64]Usage
	// Shedding has the groups that Usage lacks because of a split, or because their snapshot is larger than their limit.
	Shedding map[uint64]Usage
	// Dormant are the groups with a replica that has not loaded its records since their split.
	Dormant map[uint64]bool
	// Standalone says that Redis clients use the cluster as one server. Their pipelines and scripts are fastest with one group.
	Standalone bool
	// ClusterPort says that Redis clients may go straight to the leaders. They use only nodes that lead a group.
	ClusterPort bool

	onlyMoves bool // plan no splits, and leave the disks as they are
}

// Site names the replica of a group on a node.
type Site struct {
	Group uint64
	Node  string
}

// Planner decides what should change in a cluster, from its map and from what its nodes report. Only the meta leader acts on the result,
// and it proposes that as a change of the map. So unlike the methods of [Map], a plan may differ between releases.
type Planner struct {
	cluster Map
	report  Report // the planner does not change its maps
}

// NewPlanner returns the planner for a map, and a report of about the same time.
func NewPlanner(m Map, r Report) Planner { return Planner{cluster: m, report: r} }

// Proposal is a change that a group needs.
type Proposal struct {
	Group  uint64 `codec:"group"`
	Change Change `codec:"change"`
}

// Next returns the changes that should begin now, the most urgent first. It settles: once they and their successors
// are done, it returns none. The same arguments give the same result.
//
// A node gets or wakes one replica at a time, and sends one. At most a quarter of the groups change, but for splits on different nodes
// and for one exchange of two replicas.
func (pl Planner) Next() []Proposal {
	p := pl.plan()
	return append(p.found, pl.nextReaders(p.space, p.found)...)
}

// WaitingSplits says for people why splits do not begin, although the cluster should have more groups.
func (pl Planner) WaitingSplits() []string {
	p := pl.plan()
	if len(p.found) > 0 || pl.cluster.Groups.numWithChildren() > len(pl.cluster.Groups) {
		return nil
	}
	return p.obstacles
}

// plan plans the changes of the replicas that vote.
func (pl Planner) plan() *round {
	p := newRound(pl.cluster, pl.report)
	p.meet(p.replaceLost, p.addMissing, p.dropSurplus, p.emptyLeaving, p.wakeForOutage, p.restoreWarm)
	balanced := pl.cluster.Settings.Unbalanced == 0
	if balanced {
		p.meet(p.spreadZones, p.spreadMachines, p.spreadWarm)
	}
	p.coolSurplus()
	p.waiting = p.waiting || p.countReaderRepairs() > 0
	if len(p.found) == 0 && !p.waiting {
		for p.divide() {
		}
	}
	switch {
	case len(p.found) > 0 || p.waiting || !balanced:
	case p.space != nil:
		p.widen()
	default:
		p.level()
	}
	for _, refine := range []func(){p.levelDisks, p.gather, p.splitForLeaders} {
		if len(p.found) == 0 && !p.waiting && balanced && !pl.report.onlyMoves {
			refine()
		}
	}
	return p
}

// meet begins the moves for some needs of all groups. The most urgent need comes first.
func (p *round) meet(needs ...func(*hostedGroup) *move) {
	for _, need := range needs {
		for i := range p.hosted {
			p.begin(need(&p.hosted[i]))
		}
	}
}

// Foresee returns all changes that [Planner.Next] will propose after those in progress, and the map after them.
func (pl Planner) Foresee() (moves []Proposal, after Map) {
	m, r := pl.cluster, pl.report
	r.Broken, r.Bytes, r.Logical = maps.Clone(r.Broken), maps.Clone(r.Bytes), maps.Clone(r.Logical)
	r.Dormant, r.Awake, r.Cold = nil, nil, nil
	for _, g := range m.Groups {
		if g.Undivided {
			m = m.WithDivision(Division{Epoch: m.Epoch, Groups: []GroupShares{{g.ID, g.shares()}}})
		}
		if g.Change != nil {
			r.divide(m, g.ID)
			m = m.WithoutChange(g.ID, g.Change.ID, true)
		}
	}
	for next := NewPlanner(m, r).Next(); len(next) > 0; next = NewPlanner(m, r).Next() {
		for _, p := range next {
			if p.Change.Drop != nil && p.Change.Roles == nil {
				delete(r.Broken, Site{p.Group, p.Change.Drop.Node})
			}
			begun, err := m.WithChange(p.Group, p.Change)
			if err != nil {
				return moves, m // Next proposes no groups that are not there
			}
			r.divide(begun, p.Group)
			moves = append(moves, p)
			m = begun.WithoutChange(p.Group, begun.Epoch, true)
		}
		m = m.WithLimits()
	}
	return moves, m
}

// divide notes how many bytes a group and its child have after a split in progress.
func (r Report) divide(m Map, group uint64) {
	g, _ := m.Group(group)
	for _, sizes := range []map[uint64]int64{r.Bytes, r.Logical} {
		if g.Dividing() && sizes[group] > 0 {
			sizes[group] /= 2
			sizes[g.Change.Child.Group] = sizes[group]
		}
	}
}

// takesReplicas reports whether a node can get a replica now.
func (r Report) takesReplicas(n Node) bool {
	return n.State == Member && !r.Silent[n.ID] && !r.Unfit[n.ID]
}
