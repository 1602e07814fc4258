package pipeline

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// This file runs the reads that are part of no commit. A burst answers them if it can. The other ways can wait, and ask other nodes.

// read answers the first unit, and perhaps the reads behind it.
func (p *Pipeline) read(units []unit) {
	first := &units[0]
	if first.lacks > 0 {
		p.awaitReplyMemory(first)
	}
	started := p.startReadBatch(units)
	if started {
		return
	}
	p.lookUpUnits(units)
	if first.done {
		return
	}
	p.beginTracking(nil)
	switch {
	case first.op != nil:
		p.readKeys(units)
	case first.handled:
		p.trackRead(first, &first.Request)
		p.touchInspected(first)
		p.serve(first)
	default:
		for q := range first.commands {
			p.trackRead(first, q)
		}
		p.runJob([]*unit{first})
	}
}

// lookUpUnits answers the first units in a burst, as far as this node's memory shows their keys.
func (p *Pipeline) lookUpUnits(units []unit) {
	b := &p.burst
	b.confirmedGroup = p.batch.confirmedGroup
	defer func() { b.confirmedGroup = 0 }()
	if !b.possible() || b.level() == op.Linearizable {
		return
	}
	b.reset()
	defer b.reset()
	p.fillBurst(units)
	if len(b.reads) == 0 {
		return
	}
	b.bind()
	answered := b.run()
	for i := range answered {
		r := &answered[i]
		covered := units[:len(r.ahead)+1]
		for k := range covered {
			covered[k].muted = true // the reply is queued
		}
		u := &covered[len(r.ahead)]
		u.done = true
		u.size += r.size
		u.reads = r.Reads
		units = units[len(covered):]
	}
}

// fillBurst adds the first reads. It passes the committed writes between them, so a commit is followed by one burst.
func (p *Pipeline) fillBurst(units []unit) {
	b := &p.burst
	next := 0 // behind the last read
	for i := range units {
		u := &units[i]
		if i > 0 && u.hasPlainReply() && p.session.Tracking == nil {
			continue
		}
		added := u.fitsBurst() && b.add(u.Spec, u.Args, u.cached)
		if !added {
			return
		}
		b.reads[len(b.reads)-1].ahead = units[next:i]
		next = i + 1
	}
}

// hasPlainReply reports whether a finished unit needs nothing but a copy of its reply in the queue.
func (u *unit) hasPlainReply() bool {
	if !u.done || u.muted || u.dropped || u.spooled != nil || u.delivery != nil {
		return false
	}
	return len(u.reply) > 0 && len(u.reply) <= freeReply && u.reply[0] != '-'
}

func (u *unit) fitsBurst() bool {
	return !u.done && !u.muted && !u.alone && u.kind == read && u.Lookup != command.NoLookup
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
		concurrent := p.readsConcurrently(u) && !p.ordersReads()
		p.trackRead(u, &u.Request)
		p.touchInspected(u)
		c := p.newCall(groupOf(p.front.Cluster.Map(), u))
		c.add(u)
		c.mayPostpone = u.lacks == 0
		p.inFlight.add()
		c.send()
		if !concurrent || !c.mayPostpone || !p.inFlight.any() || p.session.Account.Held() > int64(p.replies.cfg.Limit) {
			break
		}
		started[string(u.Key())] = true
	}
}

// readsConcurrently reports whether later reads may start before a read has its result. That is so where each takes a round trip anyway.
func (p *Pipeline) readsConcurrently(u *unit) bool {
	level := p.burst.level()
	switch {
	case u.op == nil, level == op.Session: // the next read must know what this one has seen
		return false
	case level == op.Linearizable:
		return true
	}
	return p.front.lacksReplicaOf(u.Key())
}

// touchInspected counts the use of a command such as STRLEN. To a replica, its operation looks like an inspection.
func (p *Pipeline) touchInspected(u *unit) {
	if u.Lookup == command.LookUpStat || u.Lookup == command.LookUpCount {
		p.touchKeys(u)
	}
}

// touchKeys counts the use of a read, if it is one, where no replica does so.
func (p *Pipeline) touchKeys(u *unit) {
	if !u.Touches(p.session.Options.NoTouch) {
		return
	}
	var few [1][]byte
	for _, key := range u.AppendKeyArgs(few[:0]) {
		p.front.Replicas.Touch(key)
	}
}
