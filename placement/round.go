package placement

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/placement/internal/copyset"
)

// round plans one set of proposals. It counts as if the changes in progress were done. Nodes and groups are indices here.
type round struct {
	Map
	Report
	votes   func(Node) bool // see Map.voting
	space   *space          // nil unless limits are automatic
	hosts   []host
	hosted  []hostedGroup
	wanted  int  // replicas that each group can have
	room    int  // for more changes
	waiting bool // a group needs a change that cannot begin now
	found   []Proposal

	overlap    *copyset.Overlap
	fewestWarm int  // see Map.fewestWarmCopies
	measured   bool // the report has the sizes of all groups

	obstacles []string // see Planner.WaitingSplits
}

// host is a node.
type host struct {
	Node
	fit            bool
	memory         int64   // 0 if it is not known
	size           float64 // its memory; if that is not known, what the others have on average
	bytes          int64   // of its warm replicas
	weight         float64 // of its warm replicas, see hostedGroup
	shares         int64   // of its warm replicas and readers, while limits are automatic
	disk           float64 // the bulk of all its replicas
	warm           int     // replicas and readers
	leads          int     // groups that prefer it as leader
	takes, sending bool    // a replica, now. Waking one and going to sleep count as taking
	splits         bool    // it holds a part of a split whose memory is not settled
}

// takesWarm reports whether the node is fit for warm replicas.
func (n *host) takesWarm() bool { return n.fit && !n.Witness }

// hostedGroup is a group, with what a replica adds to the load of its node.
type hostedGroup struct {
	Group
	nodes   []int  // of its replicas
	cold    []bool // by place
	source  int    // its leader, which sends the data to a new replica; -1 if it has no majority, so it cannot change
	bytes   int64
	weight  float64 // its bytes, or lightest if that is more
	bulk    float64 // on disk: its share while limits are automatic, or else its weight
	changes bool
	shifts  bool // a replica does not have the role yet that the map gives it
	settles bool // it is a half of a split that is undivided, or has a dormant replica
}

// lightest is how many bytes a small group counts for, so that small groups are spread by their number.
const lightest = 64 << 20

// move gives a group a replica on a node, instead of the one at a place of its order. That is -1 if it gets one more.
type move struct {
	group *hostedGroup
	from  int
	to    int
	why   string
	keep  bool // the old replica only loses its vote
	cold  bool // the new one
	// wakes says that the node has a cold replica, which becomes warm. Nothing moves, and a later plan cools the one at from.
	wakes   bool
	gathers bool // see Change.Gathers
	drops   bool // the replica at from gets no successor
}

func newRound(m Map, r Report) *round {
	p := &round{Map: m, Report: r, votes: m.voting(), space: newSpace(m, r), hosts: make([]host, len(m.Nodes)), hosted: make([]hostedGroup, len(m.Groups)), room: max(1, len(m.Groups)/4)}
	p.overlap = copyset.NewOverlap(len(m.Nodes))
	usual := usualMemory(m, r)
	for i, n := range m.Nodes {
		p.hosts[i] = host{Node: n, fit: r.takesReplicas(n) && p.votes(n), memory: r.Memory[n.ID], size: cmp.Or(float64(r.Memory[n.ID]), usual)}
		if n.Witness {
			p.hosts[i].memory, p.hosts[i].size = 0, usual
		}
	}
	fit := m.Nodes.mostVoters(func(n Node) bool { return r.takesReplicas(n) && p.votes(n) })
	p.wanted = min(m.WantedCopies(), fit-(fit+1)%2)
	for i, g := range m.Groups {
		p.add(&p.hosted[i], g)
	}
	p.fewestWarm = m.fewestWarmCopies()
	p.noteUnsettledSplits()
	p.noteUnsettledRoles()
	return p
}

// usualMemory returns the mean of the data nodes' memories that are known, or 1.
func usualMemory(m Map, r Report) float64 {
	known, sum := 0.0, 0.0
	for _, n := range m.Nodes {
		if memory := r.Memory[n.ID]; memory > 0 && !n.Witness {
			known, sum = known+1, sum+float64(memory)
		}
	}
	if known == 0 {
		return 1
	}
	return sum / known
}

// add counts the replicas of a group.
func (p *round) add(g *hostedGroup, placed Group) {
	*g = hostedGroup{Group: placed, bytes: p.Bytes[placed.ID], nodes: make([]int, len(placed.Replicas)), cold: make([]bool, len(placed.Replicas))}
	g.weight = float64(max(g.bytes, lightest))
	g.bulk = g.weight
	if p.space != nil {
		g.bulk = float64(p.space.shares[g.ID])
	}
	for place, replica := range g.Replicas {
		g.nodes[place], _ = p.Nodes.find(replica.Node)
		g.cold[place] = slices.Contains(g.Cold, replica.Node)
	}
	p.count(g, 1)
	for _, r := range g.Readers {
		n, _ := p.Nodes.find(r.Node)
		p.hosts[n].bytes += g.bytes
		p.hosts[n].shares += p.shareOf(g)
		p.hosts[n].warm++
	}
	if sound := p.sound(placed); 2*len(sound) > len(g.Replicas) {
		g.source = g.nodes[sound[0]]
	} else {
		g.source = -1
	}
	switch c := g.Change; {
	case c == nil:
	case c.Surplus:
		p.startDrop(g, slices.Index(g.Replicas, *c.Drop))
	case c.Reader:
		if n, found := p.Nodes.find(c.Add.Node); found {
			p.hosts[n].takes = true
		}
		p.startSending(g)
	case c.Child != nil:
		p.startSplit(g, *c.Child)
	default:
		to, _ := p.Nodes.find(c.Add.Node)
		from := -1
		if c.Drop != nil {
			from = slices.Index(g.Replicas, *c.Drop)
		}
		p.start(&move{group: g, from: from, to: to, cold: c.Cold})
	}
}

// sound returns the places of the replicas of a group that run and have their data.
func (p *round) sound(g Group) (places []int) {
	for place, r := range g.Replicas {
		if p.isSound(g.ID, r) {
			places = append(places, place)
		}
	}
	return places
}

func (p *round) isSound(group uint64, r Replica) bool {
	return !p.Silent[r.Node] && !p.Nodes.gone(r) && !p.Broken[Site{group, r.Node}]
}

// shareOf returns 0 unless limits are automatic.
func (p *round) shareOf(g *hostedGroup) int64 {
	if p.space == nil {
		return 0
	}
	return p.space.shares[g.ID]
}

// onlyGathers reports whether all members are up, and no group has other work than to gather.
func (p *round) onlyGathers() bool {
	if p.Restoring != 0 || !p.measured || len(p.Dormant) > 0 {
		return false
	}
	isAway := func(n host) bool { return n.State == Member && !p.takesReplicas(n.Node) }
	isAtWork := func(g hostedGroup) bool {
		return g.settles || g.shifts || g.Change != nil && !g.Change.Gathers || len(p.sound(g.Group)) < len(g.nodes)
	}
	return !slices.ContainsFunc(p.hosts, isAway) && !slices.ContainsFunc(p.hosted, isAtWork)
}

func (p *round) anyChanges() bool {
	return slices.ContainsFunc(p.hosted, func(g hostedGroup) bool { return g.changes })
}

// count adds the replicas of a group to their nodes, or takes them away.
func (p *round) count(g *hostedGroup, sign int) {
	p.overlap.Count(g.nodes, sign)
	for place, node := range g.nodes {
		n := &p.hosts[node]
		n.disk += float64(sign) * g.bulk
		if g.cold[place] {
			continue
		}
		n.bytes += int64(sign) * g.bytes
		n.weight += float64(sign) * g.weight
		n.shares += int64(sign) * p.shareOf(g)
		n.warm += sign
		if place == 0 {
			n.leads += sign
		}
	}
}

// start counts a move as done. But its nodes have work with it.
func (p *round) start(m *move) {
	g := m.group
	p.startSending(g)
	p.hosts[m.to].takes = true
	added := Replica{Node: p.hosts[m.to].ID, Generation: p.Epoch + 1}
	g.Replicas = slices.Clone(g.Replicas)
	p.count(g, -1)
	if m.from < 0 {
		g.nodes, g.Replicas, g.cold = append(g.nodes, m.to), append(g.Replicas, added), append(g.cold, m.cold)
	} else {
		g.nodes[m.from], g.Replicas[m.from], g.cold[m.from] = m.to, added, m.cold
	}
	p.count(g, 1)
}

// startSending notes that a group changes, and that its leader has work with it.
func (p *round) startSending(g *hostedGroup) {
	if g.source >= 0 {
		p.hosts[g.source].sending = true
	}
	g.changes = true
	p.room--
}

// begin proposes a move. It has to wait if its group changes already, if another change keeps the group's leader busy, or if there are too many.
func (p *round) begin(m *move) {
	if m == nil || m.group.source < 0 {
		return
	}
	if m.wakes {
		p.beginWake(m)
		return
	}
	if m.group.changes || p.room <= 0 || p.busy(m.group) {
		p.waiting = true
		return
	}
	if m.drops {
		p.beginDrop(m)
		return
	}
	p.propose(m)
}

// propose is begin for a move that gives its group a new replica, and need not wait.
func (p *round) propose(m *move) {
	c := Change{Add: Replica{Node: p.hosts[m.to].ID}, Keep: m.keep, Cold: m.cold, Gathers: m.gathers, Why: m.why}
	if m.from >= 0 {
		c.Drop = &m.group.Replicas[m.from]
	}
	p.found = append(p.found, Proposal{m.group.ID, c})
	p.start(m)
}

// busy reports whether the leader of a group is sending another group's data.
func (p *round) busy(g *hostedGroup) bool { return p.hosts[g.source].sending }
