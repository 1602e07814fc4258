package placement

import "slices"

// readerPlanner plans the changes of readers, after those of the replicas that vote. These never depend on readers.
type readerPlanner struct {
	Map
	Report
	space *space          // nil unless limits are automatic
	busy  map[string]bool // nodes that get a replica
	has   map[string]int  // replicas, with or without a vote
}

// nextReaders returns the changes of readers that should begin now, beside others.
func (pl Planner) nextReaders(s *space, others []Proposal) (found []Proposal) {
	p := readerPlanner{pl.cluster, pl.report, s, map[string]bool{}, map[string]int{}}
	changing := map[uint64]bool{}
	begin := func(group uint64, c Change) {
		changing[group] = true
		if c.Roles != nil {
			p.busy[c.Add.Node] = c.Add.Node != ""
			return
		}
		for _, n := range pl.cluster.Nodes {
			if c.adds(n.ID) {
				p.busy[n.ID] = true
				p.has[n.ID]++
			}
		}
		if c.Drop != nil {
			p.has[c.Drop.Node]--
		}
	}
	for _, other := range others {
		begin(other.Group, other.Change)
	}
	for _, g := range pl.cluster.Groups {
		for _, r := range g.Members() {
			p.has[r.Node]++
		}
		if g.Change != nil {
			begin(g.ID, *g.Change)
		}
	}
	for _, g := range pl.cluster.Groups {
		if changing[g.ID] || len(changing) >= max(1, len(pl.cluster.Groups)/4) {
			continue
		}
		if c, needed := p.next(g); needed && !p.busy[c.Add.Node] {
			c.Reader = true
			begin(g.ID, c)
			found = append(found, Proposal{g.ID, c})
		}
	}
	return found
}

// next returns the most urgent change of a group's readers.
func (p *readerPlanner) next(g Group) (Change, bool) {
	for _, r := range g.Readers {
		if why := p.flaw(g, r); why != "" {
			return Change{Add: Replica{Node: p.successor(g, r)}, Drop: &r, Why: why}, true
		}
	}
	for _, r := range g.Readers {
		if home, _ := p.Node(r.Node); p.lacking(g, home.Zone) < 0 {
			return Change{Drop: &r, Why: "is one too many in its zone"}, true
		}
	}
	for _, z := range p.Readers {
		if to := p.best(g, z.Zone); to != "" && p.lacking(g, z.Zone) > 0 {
			return Change{Add: Replica{Node: to}, Why: "has too few readers in zone " + z.Zone}, true
		}
	}
	for _, r := range g.Readers {
		home, _ := p.Node(r.Node)
		if to := p.best(g, home.Zone); to != "" && p.has[home.ID] >= p.has[to]+2 && p.Settings.Unbalanced == 0 {
			return Change{Add: Replica{Node: to}, Drop: &r, Why: "has more replicas than " + to}, true
		}
	}
	return Change{}, false
}

// flaw says why a reader cannot stay, or returns "".
func (p *readerPlanner) flaw(g Group, r Replica) string {
	home, _ := p.Node(r.Node)
	switch {
	case p.Nodes.gone(r):
		return "has lost its data"
	case p.Broken[Site{g.ID, r.Node}]:
		return "is in quarantine"
	case home.State == Leaving:
		return "is leaving"
	}
	return ""
}

// successor returns the node that should get a reader instead of one that cannot stay: another one of the zone, if possible. It
// returns "" if the zone needs no other reader, or has no node for it.
func (p *readerPlanner) successor(g Group, r Replica) string {
	home, _ := p.Node(r.Node)
	to := p.best(g, home.Zone)
	switch {
	case p.lacking(g, home.Zone) < 0:
		return ""
	case to == "" && p.takesReplicas(home):
		return home.ID
	}
	return to
}

// lacking returns how many readers a group should have in a zone beside those that it has.
func (p *readerPlanner) lacking(g Group, zone string) int {
	wanted, has := p.Readers.in(zone), 0
	for _, r := range g.Members() {
		if n, _ := p.Node(r.Node); n.Zone != zone || slices.Contains(g.Cold, r.Node) {
			continue
		}
		if has++; g.on(r.Node) >= 0 {
			wanted, has = 0, has-1
		}
	}
	return wanted - has
}

// best returns the node of a zone that can get a reader of a group and has the fewest replicas, or "".
func (p *readerPlanner) best(g Group, zone string) (best string) {
	for i, n := range p.Nodes {
		_, has := g.Member(n.ID)
		fits := p.space == nil || p.space.fits(i, g.ID)
		if n.Zone == zone && p.takesReplicas(n) && !n.Witness && !has && fits && (best == "" || p.has[n.ID] < p.has[best]) {
			best = n.ID
		}
	}
	return best
}
