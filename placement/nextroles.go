package placement

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file plans which replicas are cold, see cold.go. A role passes from one replica to another in two steps:
//
//  1. A cold replica becomes warm. The limits count it from then on.
//  2. When all warm replicas are awake, the surplus one on the fullest node becomes cold. That node takes nothing until it sleeps.
//
// So a group never has fewer copies in memory for a change of roles, and memory is never promised twice. No plan remembers the first step:
// the second follows from the map.

// WakeAfter is how long the node of a warm replica may be silent before a cold one takes its place. A restart takes less.
const WakeAfter = time.Minute

// warmNodes returns the nodes of the warm replicas.
func (g *hostedGroup) warmNodes() []int {
	if !slices.Contains(g.cold, true) {
		return g.nodes
	}
	var nodes []int
	for place, node := range g.nodes {
		if !g.cold[place] {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// surplus returns how many more warm replicas a group has than the setting wants. It is negative if it has fewer.
func (p *round) surplus(g *hostedGroup) int {
	return len(g.warmNodes()) - p.Settings.wantedWarm(len(g.nodes))
}

// noteUnsettledRoles finds the replicas that still have to wake or to sleep.
func (p *round) noteUnsettledRoles() {
	p.measured = true
	for i, placed := range p.Groups {
		measured := p.Awake == nil
		for _, r := range placed.Replicas {
			site := Site{placed.ID, r.Node}
			measured = measured || p.Awake[site]
			unsettled := p.Cold[site]
			if slices.Contains(placed.Cold, r.Node) {
				unsettled = p.Awake[site]
			}
			if unsettled && p.isSound(placed.ID, r) && placed.Change == nil {
				node, _ := p.Nodes.find(r.Node)
				p.hosts[node].takes = true
				p.hosted[i].shifts = true
			}
		}
		p.measured = p.measured && measured
	}
}

// allAwake reports whether the warm replicas of a group serve, without the one at a place.
func (p *round) allAwake(g *hostedGroup, without int) bool {
	for place, r := range g.Replicas {
		awake := p.isSound(g.ID, r) && (p.Awake == nil || p.Awake[Site{g.ID, r.Node}])
		if !awake && !g.cold[place] && place != without {
			return false
		}
	}
	return true
}

// mayChangeRoles reports whether the roles of a group can change now.
func (p *round) mayChangeRoles(g *hostedGroup) bool {
	return g.source >= 0 && !g.changes && !g.settles && p.Restoring == 0
}

// roleChoice says which role a new replica may have. The zero value allows only a warm one.
type roleChoice struct {
	cold          bool // the group has enough warm ones
	coldOnWitness bool
	coldIfFull    bool // on a data node without room
}

func (r roleChoice) allowsCold(n *host) bool {
	if n.Witness {
		return r.coldOnWitness
	}
	return r.cold || r.coldIfFull
}

// rolesInstead returns the roles for a replica that replaces the one at a place, or is added if that is -1.
func (p *round) rolesInstead(g *hostedGroup, from int) roleChoice {
	voters, warm := len(g.nodes), len(g.warmNodes()) // afterwards, if it is cold
	switch {
	case from < 0:
		voters++
	case g.cold[from]:
	case p.isSound(g.ID, g.Replicas[from]) && !p.allAwake(g, from):
		return roleChoice{}
	default:
		warm--
	}
	if voters-warm > mostCold(voters) {
		return roleChoice{}
	}
	return roleChoice{cold: warm >= p.Settings.wantedWarm(voters), coldOnWitness: true, coldIfFull: from >= 0 && g.cold[from]}
}

// crowding rates a node for a warm replica instead of the one at a place. Lower is better. It adds up the closeness to the other warm ones.
// If that is 0, a zone for readers is best, since it then needs no reader.
func (p *round) crowding(g *hostedGroup, n *host, without int) (rating int) {
	for place, node := range g.nodes {
		if place != without && !g.cold[place] {
			rating += closeness(&n.Node, &p.hosts[node].Node)
		}
	}
	if rating == 0 && p.Settings.MemoryCopies != 0 && p.Readers.in(n.Zone) > 0 {
		return -1
	}
	return rating
}

// keepsSpread reports whether the failure domains of another node are at least as good for the replica at a place.
func (p *round) keepsSpread(g *hostedGroup, place int, home, other *host) bool {
	more := p.neighbours(g, other, place) - p.neighbours(g, home, place)
	return more < 0 || more == 0 && (g.cold[place] || p.crowding(g, other, place) <= p.crowding(g, home, place))
}

// staysSpread is keepsSpread for a node that takes over from the replica at a place: with a new replica, or with its cold one.
func (p *round) staysSpread(g *hostedGroup, place, node int) bool {
	home := &p.hosts[g.nodes[place]]
	other := &p.hosts[node]
	if slices.Contains(g.nodes, node) {
		return p.crowding(g, other, place) <= p.crowding(g, home, place)
	}
	return p.keepsSpread(g, place, home, other)
}

// mayRelieve reports whether a node can take over the memory of the warm replica at a place.
func (p *round) mayRelieve(g *hostedGroup, place, node int) bool {
	if at := slices.Index(g.nodes, node); at >= 0 {
		return p.mayTrade(g, at) && p.fits(g, node) && p.staysSpread(g, place, node)
	}
	return !g.shifts && p.suits(g, node) && p.staysSpread(g, place, node)
}

// relieving returns the move for mayRelieve. why says what is true of the node at the place.
func (p *round) relieving(g *hostedGroup, place, node int, why string) *move {
	m := &move{group: g, from: place, to: node, why: why, wakes: slices.Contains(g.nodes, node)}
	if m.wakes {
		m.why = g.Replicas[place].Node + " " + why
	}
	return m
}

// mayWake reports whether the replica at a place is cold and could become warm, if its node has room.
func (p *round) mayWake(g *hostedGroup, place int) bool {
	n := &p.hosts[g.nodes[place]]
	return g.cold[place] && n.takesWarm() && !n.splits && p.mayChangeRoles(g) && p.isSound(g.ID, g.Replicas[place])
}

// mayTrade is mayWake for a replica that should take the role of another one.
func (p *round) mayTrade(g *hostedGroup, place int) bool {
	return p.mayWake(g, place) && !g.shifts && p.surplus(g) == 0 && p.allAwake(g, -1)
}

// wakeWhere returns the move that wakes the best cold replica whose node has room, or nil.
func (p *round) wakeWhere(g *hostedGroup, hasRoom func(*hostedGroup, int) bool) *move {
	best := candidate{node: -1}
	for place, node := range g.nodes {
		if !p.mayWake(g, place) || !hasRoom(g, node) {
			continue
		}
		c := candidate{node: node, crowding: p.crowding(g, &p.hosts[node], -1), load: p.loadWith(g, -1, node)}
		if best.node < 0 || c.beats(best) {
			best = c
		}
	}
	if best.node < 0 {
		return nil
	}
	return &move{group: g, from: -1, to: best.node, wakes: true}
}

// fitsByLimits reports whether a node has memory for one more group even if all fill up, and without a lower limit.
func (p *round) fitsByLimits(g *hostedGroup, node int) bool {
	if p.space != nil {
		return !p.space.costsRoom(node, g.ID) && p.fits(g, node)
	}
	n := &p.hosts[node]
	room := n.Room
	if room == 0 {
		room = n.memory / 100 * Fullest
	}
	return p.fits(g, node) && (room == 0 || p.Settings.MaxBytes <= room/int64(n.warm+1))
}

// fitsByRecords reports whether a node has memory for one more group, perhaps with a lower limit that evicts nothing. That takes the sizes of
// all groups, which are too low while they start.
func (p *round) fitsByRecords(g *hostedGroup, node int) bool {
	return p.fits(g, node) && (p.measured || !p.space.costsRoom(node, g.ID))
}

// absentWarm returns the node of a warm replica that has been silent for long, if the group lacks a copy in memory without those. Otherwise
// it returns "".
func (p *round) absentWarm(g *hostedGroup) (node string) {
	if len(p.Absent) == 0 {
		return ""
	}
	surplus := p.surplus(g)
	for place, r := range g.Replicas {
		if !g.cold[place] && p.Absent[r.Node] && p.Silent[r.Node] {
			node = r.Node
			surplus--
		}
	}
	if surplus >= 0 {
		return ""
	}
	return node
}

// wakeForOutage wakes a cold replica while a warm one is absent. An outage lowers no limit.
func (p *round) wakeForOutage(g *hostedGroup) *move {
	absent := p.absentWarm(g)
	if absent == "" {
		return nil
	}
	return p.wakeWhere(g, p.fitsByLimits).because(absent + " is silent")
}

// wakeInstead wakes a cold replica for the warm one at a place, which must go and for which no other node has room. Its successor can
// then be cold. why says what is true of that one.
func (p *round) wakeInstead(g *hostedGroup, from int, why string) *move {
	if g.cold[from] || p.surplus(g) > 0 {
		return nil
	}
	for node := range p.hosts {
		if p.suits(g, node) { // it is only busy
			return nil
		}
	}
	return p.wakeWhere(g, p.fitsByRecords).because("the one on " + g.Replicas[from].Node + " " + why)
}

// restoreWarm gives a group the copies in memory that the setting wants, as far as nothing is evicted. A cold replica wakes, or else moves
// to a node with room. Witnesses keep theirs.
func (p *round) restoreWarm(g *hostedGroup) *move {
	if p.surplus(g) >= 0 || !p.mayChangeRoles(g) {
		return nil
	}
	if m := p.wakeWhere(g, p.fitsByRecords); m != nil {
		return m.because("the group has fewer than " + MemoryCopiesSetting)
	}
	for place, node := range g.nodes {
		if !p.mayWake(g, place) || g.shifts {
			continue
		}
		m := p.best(g, place, roleChoice{}, true)
		if m != nil && p.fitsByRecords(g, m.to) && p.keepsSpread(g, place, &p.hosts[node], &p.hosts[m.to]) {
			return m.because("has no room in memory")
		}
	}
	return nil
}

// spreadWarm wakes a cold replica in a better failure domain than that of a warm one, if no limit falls.
func (p *round) spreadWarm(g *hostedGroup) *move {
	for at, node := range g.nodes {
		if !p.mayTrade(g, at) || !p.fits(g, node) || p.space.costsRoom(node, g.ID) {
			continue
		}
		for place, home := range g.nodes {
			if !g.cold[place] && p.crowding(g, &p.hosts[node], place) < p.crowding(g, &p.hosts[home], place) {
				why := "is in a zone that needs it less"
				if p.hosts[home].Zone == p.hosts[node].Zone {
					why = "shares its machine with another copy in memory"
				}
				return p.relieving(g, place, node, why)
			}
		}
	}
	return nil
}

// beginWake proposes the first step. It waits while the node takes another replica.
func (p *round) beginWake(m *move) {
	g, n := m.group, &p.hosts[m.to]
	if g.changes || n.takes {
		p.waiting = true
		return
	}
	woken := g.Replicas[slices.Index(g.nodes, m.to)]
	cold := slices.DeleteFunc(slices.Clone(g.Cold), func(node string) bool { return node == n.ID })
	p.found = append(p.found, Proposal{g.ID, Change{Roles: &Roles{Cold: cold}, Add: woken, Why: m.why}})
	g.changes = true
	n.takes = true
	p.setCold(g, slices.Index(g.nodes, m.to), false)
	if m.from >= 0 {
		p.setCold(g, m.from, true)
		p.hosts[g.nodes[m.from]].takes = true // its memory is not free yet
	}
}

// setCold counts the replica at a place in another role.
func (p *round) setCold(g *hostedGroup, place int, cold bool) {
	p.count(g, -1)
	g.cold[place] = cold
	p.count(g, 1)
}

// coolSurplus proposes the second step. Balancing waits for it, unless an outage is in the way.
func (p *round) coolSurplus() {
	if p.Settings.MemoryCopies == 0 {
		return
	}
	var held []int64
	if p.space != nil {
		held = p.heldAfterMoves()
	}
	for i := range p.hosted {
		g := &p.hosted[i]
		if p.surplus(g) <= 0 || !p.mayChangeRoles(g) {
			continue
		}
		if g.shifts || p.room <= 0 {
			p.waiting = true
			continue
		}
		if !p.allAwake(g, -1) {
			continue
		}
		place := p.coolest(g, held)
		cooled := g.Replicas[place]
		roles := &Roles{Cold: append(slices.Clone(g.Cold), cooled.Node)}
		p.found = append(p.found, Proposal{g.ID, Change{Roles: roles, Drop: &cooled, Why: "the group has enough copies in memory"}})
		g.changes = true
		p.room--
		p.setCold(g, place, true)
		if p.space != nil {
			held[g.nodes[place]] -= p.space.shares[g.ID]
		}
	}
}

// coolest returns the place of the warm replica that should become cold: one that has to go, or that shares its zone, or else the one on
// the fullest node. The preferred leader comes last. held is the result of heldAfterMoves.
func (p *round) coolest(g *hostedGroup, held []int64) (coolest int) {
	var worst *candidate
	for place, node := range g.nodes {
		if g.cold[place] {
			continue
		}
		n := &p.hosts[node]
		c := candidate{crowding: p.crowding(g, n, place), load: (n.weight - g.weight/2) / n.size}
		if p.space != nil {
			c.load = -float64(p.space.limitOn(node, held[node]))
		}
		if n.State != Member || !p.votes(n.Node) {
			c.wrongRole = 1
		}
		if worst == nil || !c.beats(*worst) {
			coolest, worst = place, &c
		}
	}
	return coolest
}

// WaitingWakes says for people why cold replicas on data nodes stay cold, although their groups lack a copy in memory.
func (pl Planner) WaitingWakes() (reasons []string) {
	if !pl.cluster.hasRoles() {
		return nil
	}
	p := pl.plan()
	var full, reserved []string // groups
	for i := range p.hosted {
		g := &p.hosted[i]
		var nodes []int
		for place, node := range g.nodes {
			if p.mayWake(g, place) {
				nodes = append(nodes, node)
			}
		}
		switch {
		case len(nodes) == 0:
		case p.surplus(g) < 0 && !slices.ContainsFunc(nodes, func(node int) bool { return p.fits(g, node) }):
			full = append(full, fmt.Sprint(g.ID))
		case p.surplus(g) >= 0 && p.absentWarm(g) != "" && p.wakeWhere(g, p.fitsByLimits) == nil:
			reserved = append(reserved, fmt.Sprint(g.ID))
		}
	}
	if len(full) > 0 {
		reasons = append(reasons, "a replica of "+someGroups(full)+" stays on disk, since its node has no room for it in memory: add a node or memory, or delete keys")
	}
	if len(reserved) > 0 {
		reasons = append(reasons, "no cold replica of "+someGroups(reserved)+" replaces the silent one, since the limits leave its node no room: a lower max-bytes would")
	}
	return reasons
}

// someGroups names the first few.
func someGroups(ids []string) string {
	const named = 5
	switch {
	case len(ids) == 1:
		return "group " + ids[0]
	case len(ids) > named:
		return fmt.Sprintf("groups %s and %d more", strings.Join(ids[:named], ", "), len(ids)-named)
	}
	return "groups " + strings.Join(ids, ", ")
}
