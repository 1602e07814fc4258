package placement

import (
	"cmp"
	"slices"
	"sort"
)

// This file places replicas while limits are automatic, see limits.go. The node with the least room per share sets the limit of all groups.
// So replicas move away from it, and groups are split if they are too coarse for that.

const (
	// A move must gain one part in moveGain of the limit, and splits one in splitGain.
	moveGain  = 100
	splitGain = 20
	// nearlyAsHigh: a move may give away one part in so many of the limit for less overlap.
	nearlyAsHigh = 8
	// groupsPerNode bounds the splits for room: each group costs heartbeats, and makes batches smaller.
	groupsPerNode = 4
	// fullMargin: a full group may exceed its limit by one in so many bytes.
	fullMargin = 32
)

// space says where replicas fit without evictions.
type space struct {
	layout
	stored  map[uint64]int64 // see Report.Logical
	used    []int64          // their sum in each node's memory
	highest int64            // the layout's limit
	needed  int64            // the lowest limit that evicts nothing
}

// newSpace returns nil unless limits are automatic.
func newSpace(m Map, r Report) *space {
	if !m.sized() {
		return nil
	}
	s := &space{layout: newLayout(m), stored: r.Logical, used: make([]int64, len(m.Nodes))}
	for _, g := range m.Groups {
		s.needed = max(s.needed, scale(r.Logical[g.ID], s.largest, max(s.shares[g.ID], 1)))
		for _, replica := range g.inMemory() {
			if node, found := m.Nodes.find(replica.Node); found && !m.Nodes.gone(replica) {
				s.used[node] += r.Logical[g.ID]
			}
		}
	}
	s.highest = m.highestLimit(s.layout)
	s.needed = min(s.needed, m.underCeiling(s.highest, s.largest))
	return s
}

func (s *space) limit() int64 { return s.highest }

// limitWith returns the limit that a node allows with one more replica.
func (s *space) limitWith(node int, group uint64) int64 {
	return s.limitOn(node, s.held[node]+s.shares[group])
}

// fits reports whether a node can keep a replica of a group.
func (s *space) fits(node int, group uint64) bool {
	return s.limitWith(node, group) >= s.needed && s.canCopy(node, group)
}

// costsRoom reports whether a replica on a node would lower the limits. s may be nil.
func (s *space) costsRoom(node int, group uint64) bool {
	return s != nil && s.limitWith(node, group) < s.limit()
}

// canCopy reports whether a node has memory for a copy of a group now. Just after a split, both halves still have all records.
func (s *space) canCopy(node int, group uint64) bool {
	room := s.rooms[node]
	if s.spare == 0 {
		room += room / fullMargin
	}
	return room == 0 || s.used[node]+s.stored[group] <= room
}

// shortOfRoom reports whether a group is over three quarters full.
func (pl Planner) shortOfRoom() bool {
	for group, limit := range pl.cluster.limits() {
		if pl.report.Logical[group] > limit/4*3 {
			return true
		}
	}
	return false
}

// LacksRoom reports whether a group has too few replicas only because no node has room for another.
func (pl Planner) LacksRoom() bool {
	missing := func(r Report) (n int) {
		_, after := NewPlanner(pl.cluster, r).Foresee()
		for _, g := range after.Groups {
			n += pl.cluster.WantedCopies() - after.Nodes.Copied(g)
		}
		return n
	}
	empty := pl.report
	empty.Logical = nil
	return pl.cluster.sized() && slices.ContainsFunc(pl.cluster.Groups, func(g Group) bool { return pl.cluster.Nodes.Copied(g) < pl.cluster.WantedCopies() }) && missing(pl.report) > missing(empty)
}

// widen begins the moves, or else the split, that raise the limit. No step lowers it.
func (p *round) widen() {
	if slices.ContainsFunc(p.Groups, func(g Group) bool { return g.Undivided }) {
		return
	}
	// A split needs a node with room for the whole group. Moves would spread that room, and let the groups fill it.
	if p.space.spare == 0 && p.needsSplit() && p.nextSplitIsLarge() && p.tooCoarseAfterMoves() {
		p.split(forRoom)
	}
	if len(p.found) > 0 || p.waiting || len(p.Dormant) > 0 {
		return
	}
	held := p.heldAfterMoves()
	limit := func(node int) int64 { return p.space.limitOn(node, held[node]) }
	var order []int
	for i := range p.hosts {
		if p.hosts[i].takesWarm() {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(limit(a), limit(b)) })
	for _, from := range order {
		if m := p.unburden(from, limit(from)); m != nil && !p.waiting {
			p.begin(m)
		}
	}
	if p.needsSplit() {
		p.splitForRoom()
	}
}

// heldAfterMoves returns the shares in each node's memory when the moves in progress are done.
func (p *round) heldAfterMoves() []int64 {
	held := slices.Clone(p.space.held)
	for _, g := range p.Groups {
		c := g.Change
		if c != nil && c.Drop != nil && !c.Keep && c.Drop.Node != c.Add.Node && !slices.Contains(g.Cold, c.Drop.Node) {
			node, _ := p.Nodes.find(c.Drop.Node)
			held[node] -= p.space.shares[g.ID]
		}
	}
	return held
}

// splitForRoom splits one of the largest groups. The limit rises only when all the fullest nodes are relieved, so their groups split at
// the same time.
func (p *round) splitForRoom() {
	candidates := p.largest()
	begun := p.split(forRoom)
	if !begun {
		return
	}
	limit := p.space.limit()
	setsLimit := func(node int) bool { return p.space.limitOn(node, p.space.held[node]) < limit+limit/moveGain }
	for _, g := range candidates {
		if p.maySplit() && len(p.Groups)+len(p.found) < p.mostGroups(p.Nodes.numData()) && slices.ContainsFunc(g.warmNodes(), setsLimit) {
			p.splitGroup(g, forRoom)
		}
	}
}

// mostGroups returns up to how many groups so many data nodes split for room. With cold replicas, a node then has as many warm ones as without.
func (p *round) mostGroups(nodes int) int {
	return groupsPerNode * nodes * p.WantedCopies() / p.fewestWarm
}

const forRoom = "smaller groups use the nodes' memory better"

// needsSplit reports whether a split may begin now, and smaller groups would allow a higher limit.
func (p *round) needsSplit() bool {
	return !p.onlyMoves && len(p.Groups) < MaxGroups && !p.waiting && p.atRest() && p.maySplitUnasked() && p.tooCoarse() && !p.nextSplitIsSmall()
}

// nextSplitIsSmall reports whether the group to split next is smaller than all would be after the last split for room. Then the groups that
// are too coarse cannot be split, for example because of large keys.
func (p *round) nextSplitIsSmall() bool {
	next := p.largest()
	return len(next) > 0 && p.space.shares[next[0].ID]*int64(p.mostGroups(p.Nodes.numData())) < wholeShare
}

// nextSplitIsLarge reports whether the group to split next has over half of a node's even share of the cluster's records, and the nodes'
// memory sets the limits. With cold replicas a node holds less, so smaller groups are large.
func (p *round) nextSplitIsLarge() bool {
	next := p.largest()
	if len(next) == 0 || len(p.Dormant) > 0 || p.Nodes.leastRoom() == 0 {
		return false
	}
	return 2*p.space.shares[next[0].ID]*int64(p.Nodes.numData()*p.WantedCopies()) > wholeShare*int64(p.fewestWarm)
}

// tooCoarseAfterMoves reports whether moves alone cannot use the nodes' memory.
func (p *round) tooCoarseAfterMoves() bool {
	report := p.Report
	report.onlyMoves = true
	_, after := NewPlanner(p.Map, report).Foresee()
	return newRound(after, report).tooCoarse()
}

// unburden returns a move from a node to one that then still allows a higher limit, or nil. The lower limit of the two nodes rises with each
// move, so the moves end.
func (p *round) unburden(from int, limit int64) *move {
	home := &p.hosts[from]
	least := worthAMove(limit)
	var options []reliefOption
	var highest int64
	for i := range p.hosted {
		g := &p.hosted[i]
		place := slices.Index(g.nodes, from)
		if place < 0 || g.cold[place] || g.changes || g.source < 0 {
			continue
		}
		share := p.space.shares[g.ID]
		for to := range p.hosts {
			target, after := &p.hosts[to], p.space.limitOn(to, p.space.held[to]+share)
			if after <= least || target.takes || !p.mayRelieve(g, place, to) {
				continue
			}
			if slices.Contains(g.nodes, to) { // waking needs no copy
				after += after / splitGain
			}
			option := reliefOption{replica: held{g, place}, to: to, limit: after, overlap: p.overlap.Move(g.nodes, place, to).Cost}
			if (place == 0) != (home.leads > target.leads+1) {
				option.unevenLeaders = 1
			}
			options = append(options, option)
			highest = max(highest, after)
		}
	}
	options = slices.DeleteFunc(options, func(o reliefOption) bool { return o.limit < highest-highest/nearlyAsHigh })
	if len(options) == 0 {
		return nil
	}
	best := slices.MinFunc(options, func(a, b reliefOption) int {
		return cmp.Or(a.overlap-b.overlap, cmp.Compare(b.limit, a.limit), a.unevenLeaders-b.unevenLeaders)
	})
	return p.relieving(best.replica.hostedGroup, best.replica.place, best.to, "has less room than "+p.hosts[best.to].ID)
}

// reliefOption is a move that unburden may choose.
type reliefOption struct {
	replica       held
	to            int
	limit         int64 // that the node allows afterwards
	overlap       int   // see copyset.Effect.Cost
	unevenLeaders int   // 0 or 1
}

// worthAMove returns the limit that a node must exceed with a replica from a node that allows this one.
func worthAMove(limit int64) int64 { return limit + limit/moveGain }

// atRest reports whether all members are up, and no group changes or still has the records of its other half. Otherwise a move may only have
// to wait, which is no reason for a split: groups never merge.
func (p *round) atRest() bool {
	for _, n := range p.hosts {
		if n.State == Member && !p.takesReplicas(n.Node) {
			return false
		}
	}
	limit := max(p.space.limit(), p.Settings.MaxBytes)
	return !slices.ContainsFunc(p.hosted, func(g hostedGroup) bool {
		own := max(scale(limit, p.space.shares[g.ID], p.space.largest), MinCapacity) + max(p.memoryLoan(g.ID), 0)
		return g.changes || p.Nodes.Copied(g.Group) < p.wanted || p.Logical[g.ID] > own+own/2
	})
}

// placesAt returns how many warm copies of slots the nodes can hold at a limit, if each slot is in as many domains as possible.
func (p *round) placesAt(limit int64, d domain) (places int) {
	byDomain := map[string]int{}
	for i, n := range p.hosts {
		if n.takesWarm() {
			byDomain[d.name(n.Node)] += sort.Search(Slots, func(slots int) bool { return p.space.limitOn(i, int64(slots+1)*slotShare) < limit })
		}
	}
	most := max(min(p.wanted, p.fewestWarm)-len(byDomain)+1, 1) * Slots
	for _, slots := range byDomain {
		places += min(slots, most)
	}
	return places
}

// tooCoarse reports whether a data node has no warm replica, or the nodes could have a higher limit if single slots could move. While nodes keep room
// for a copy of the largest group, it also holds until all groups are halved alike.
func (p *round) tooCoarse() bool {
	higher := p.space.limit() + p.space.limit()/splitGain
	nodes, idle := 0, false
	for i, n := range p.hosts {
		if n.takesWarm() {
			nodes, idle = nodes+1, idle || p.space.held[i] == 0
		}
	}
	warm := p.fewestWarm
	places := min(p.placesAt(higher, zoneOf), p.placesAt(higher, machineOf))
	uneven := p.space.spare > 0 && p.Nodes.leastRoom() > 0 && slices.ContainsFunc(p.Groups, func(g Group) bool { return 3*p.space.shares[g.ID] < 2*p.space.largest })
	return nodes > warm && len(p.Groups) < p.mostGroups(nodes) && p.space.limit() >= 2*MinCapacity && (idle || uneven || places >= p.warmSlots())
}

// warmSlots returns how many copies of slots the nodes have in memory, if no group lacks a replica.
func (p *round) warmSlots() int {
	slots := p.wanted * Slots
	even := p.Slots.evenShares()
	for _, g := range p.Groups {
		slots -= len(g.Cold) * int(even[g.ID]/slotShare)
	}
	return slots
}
