package pipeline

import (
	"github.com/ringraft/ringraft/op"
)

// This file runs the reads that are part of no commit.

// read answers the first unit, and perhaps the reads behind it.
func (p *Pipeline) read(units []unit) {
	first := &units[0]
	if first.lacks > 0 {
		p.awaitReplyMemory(first)
	}
	p.beginTracking(nil)
	p.lookUpUnits(units)
	switch {
	case first.done:
	case first.op != nil:
		p.readKeys(units)
	case first.handled:
		p.trackRead(first, &first.Request)
		p.serve(first)
	default:
		for q := range first.commands {
			p.trackRead(first, q)
		}
		p.runJob([]*unit{first})
	}
}

// lookUpUnits answers the first GETs, or an MGET, if this node's memory shows their keys.
func (p *Pipeline) lookUpUnits(units []unit) {
	first := &units[0]
	if first.muted || !p.lookups.possible() || p.lookups.level() == op.Linearizable {
		return
	}
	switch first.Spec {
	case p.front.get:
		p.lookups.answerGets(units, p.tracked)
	case p.front.mget:
		p.lookups.answerMGet(first, p.tracked)
	}
}

// readKeys starts direct reads. If the first one needs another node, those behind it may share its round trip.
func (p *Pipeline) readKeys(units []unit) {
	started := map[string]bool{} // a second read of a key must not show an older value
	for i := range units {
		u := &units[i]
		if u.done {
			continue
		}
		if u.kind != read || u.op == nil || started[string(u.Key())] || i > 0 && u.lacks > 0 {
			break
		}
		concurrent := p.readsConcurrently(u)
		p.trackRead(u, &u.Request)
		c := p.newCall(0)
		c.add(u)
		c.mayPostpone = u.lacks == 0
		p.inFlight.add()
		c.send()
		if !concurrent || !c.mayPostpone || !p.inFlight.any() || p.session.Account.Held() > int64(p.replies.limit) {
			break
		}
		started[string(u.Key())] = true
	}
}

// readsConcurrently reports whether later reads may start before a read has its result. That is so where each takes a round trip anyway.
func (p *Pipeline) readsConcurrently(u *unit) bool {
	level := p.lookups.level()
	switch {
	case u.op == nil, level == op.Session: // the next read must know what this one has seen
		return false
	case level != op.Fresh, p.session.OrderByKey:
		return true
	}
	m := p.front.Cluster.Map()
	group := m.GroupOf(m.SlotOf(u.Key()))
	return p.front.Replicas.Applied(group) == 0
}

// LookUp answers the simple reads at the beginning of unparsed input, without making units of them. It returns their size in bytes, which
// may be 0, and their keys. The keys are valid until the next call.
func (p *Pipeline) LookUp(input []byte) (size int, answered []op.Lookup) {
	s := p.session
	waits := p.Pending() || len(p.pushed) > 0 || p.halt.dropped
	special := s.InMulti() || s.Muted() || s.Tracking != nil
	if waits || special || !p.lookups.possible() {
		return 0, nil
	}
	return p.lookups.answerInput(input)
}
