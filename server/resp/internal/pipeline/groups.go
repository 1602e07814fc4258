package pipeline

import (
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Cluster clients divide a pipeline among the nodes, so they cannot rely on an order between groups. At the cluster port, no commit spans
// groups, and a failure halts only the commands of its own group.

// ordersByGroup reports whether the connection's groups are independent of each other.
func (p *Pipeline) ordersByGroup() bool { return p.session.ClusterPort && p.session.OrderByKey }

// independentGroup returns the group of a unit if groups are independent, and the unit names a key. Otherwise it returns 0.
func (p *Pipeline) independentGroup(u *unit) uint64 {
	if !p.ordersByGroup() {
		return 0
	}
	return groupOf(p.front.Cluster.Map(), u)
}

func groupOf(m *placement.Map, u *unit) uint64 {
	if u.kind == message {
		return 0
	}
	keys := u.appendKeys(make([][]byte, 0, usualKeys))
	if len(keys) == 0 {
		return 0
	}
	return m.GroupOf(m.SlotOf(keys[0]))
}

// withFirstGroup reduces the members of a job to those in the group of the first one. None overtakes a unit that blocks or has no key.
func (p *Pipeline) withFirstGroup(members []*unit) []*unit {
	if !p.ordersByGroup() || len(members) == 1 {
		return members
	}
	m := p.front.Cluster.Map()
	var first uint64
	chosen := members[:0] // not overwritten: a filter in place
	for i, u := range members {
		group := groupOf(m, u)
		if first == 0 {
			first = group
		}
		overtakes := len(chosen) < i
		switch {
		case group == first && !(overtakes && u.blocks), group == 0 && !overtakes:
			chosen = append(chosen, u)
		case group == 0, u.blocks, p.session.Tracking != nil: // the replies of a tracked step must have no gap
			return chosen
		}
	}
	return chosen
}

// noteReply halts the pipeline, or the group of a unit, if that has failed because of the state of the cluster.
func (p *Pipeline) noteReply(u *unit) {
	err := wire.FailureOf(u.reply)
	if err == nil || !halts(err) {
		return
	}
	if wire.IsUnknownOutcome(err) { // its messages may still arrive
		p.publisher.Epoch++
	}
	group := p.independentGroup(u)
	if group == 0 {
		p.halt.noteFailure(u, err)
		return
	}
	if p.groupHalts == nil {
		p.groupHalts = map[uint64]halt{}
	}
	h := p.groupHalts[group]
	h.noteFailure(u, err)
	p.groupHalts[group] = h
}

// GroupDroppedWrite is DroppedWrite for the halts of single groups.
func (p *Pipeline) GroupDroppedWrite() bool {
	if len(p.groupHalts) == 0 { // cheaper than an empty loop
		return false
	}
	for _, h := range p.groupHalts {
		if h.dropped {
			return true
		}
	}
	return false
}

// refuseHaltedGroups answers the units that must not run.
func (p *Pipeline) refuseHaltedGroups(units []unit) {
	if len(p.groupHalts) == 0 {
		return
	}
	for i := range units {
		u := &units[i]
		if u.done {
			continue
		}
		if h := p.groupHalts[p.independentGroup(u)]; h.refuses(u, p.session.Options.Level) {
			p.refuse(u, h.reason)
		}
	}
}
