package splitmodel

func (m *model) Steps(s state, take func(state, event)) {
	then := func(next state, text string, a, b int, e entry) { take(next, event{text, a, b, e}) }
	m.stepsOfMap(s, then)
	if !m.quiet {
		m.stepsOfClients(s, then)
	}
	m.stepsOfFollower(s, then)
	for i := range s.groups {
		if s.inMap(i) {
			m.commit(s, i, entry{kind: sweepAway}, then)
		}
	}
	for c := 1; c <= int(s.begun); c++ {
		m.stepsOfChange(s, c, then)
	}
}

// commit adds an entry to the log of a group. An entry that changes nothing is left out.
func (m *model) commit(s state, group int, e entry, then then) {
	g := &s.groups[group]
	before := g.slot
	if m.apply(&g.slot, e); g.slot == before {
		return
	}
	g.log[g.size] = e
	g.size++
	s.plainDone = s.plainDone || e.kind == writePlain
	then(s, "group %[1]d applies %[3]s", group, 0, e)
}

// stepsOfMap are those of the meta group.
func (m *model) stepsOfMap(s state, then then) {
	if s.begun < mostChanges && !s.changing() {
		for parent := range int(s.begun) + 1 {
			for _, takes := range []bool{false, true} {
				if s.inMap(parent) && (!takes || s.mapOwner() == uint8(parent)) {
					next := s
					next.begun++
					next.changes[next.begun] = change{parent: uint8(parent), takes: takes}
					then(next, "change %d begins to divide group %d by %[3]s", int(next.begun), parent, entry{takeAway, next.begun, takes})
				}
			}
		}
	}
	for c := 1; c <= int(s.begun); c++ {
		open := s.changes[c].outcome == undecided
		if open && (s.groups[c].slot.made() || m.fault == publishedEarly || m.fault == otherChild && c > 1 && s.groups[1].slot.made()) {
			next := s
			next.changes[c].outcome = published
			then(next, "change %[1]d is published", c, 0, entry{})
		}
		if open || m.fault == givenUpLate && s.changes[c].outcome == published {
			next := s
			next.changes[c].outcome = givenUp
			then(next, "change %[1]d is given up", c, 0, entry{})
		}
	}
}

// stepsOfChange are those of the parent's leaders, and what the child gets from them.
func (m *model) stepsOfChange(s state, c int, then then) {
	change, child := s.changes[c], s.groups[c].slot
	parent := &s.groups[change.parent]
	released := parent.size
	if change.parent == 0 {
		released = s.released
	}
	if !child.exists && change.outcome == undecided && released == parent.size {
		next := s
		next.groups[c].slot = m.copyOf(parent.slot, c, released)
		then(next, "group %d begins with a copy of group %[2]d", c, int(change.parent), entry{})
	}
	if child.exists {
		m.commit(s, int(change.parent), entry{takeAway, uint8(c), change.takes}, then)
	}
	if change.outcome != undecided {
		gone := change.outcome == published && m.fault != mapOfBefore
		m.commit(s, int(change.parent), entry{endSplit, uint8(c), gone}, then)
	}
	if child.follows == 0 || change.outcome != undecided {
		return
	}
	for index := uint8(1); index <= released; index++ {
		m.inherit(s, c, index, parent.log[index-1], then)
	}
	if m.fault == uncommittedSent {
		m.inherit(s, c, released+1, entry{kind: writePlain}, then)
	}
}

// inherit gives a child an entry of its parent's log.
func (m *model) inherit(s state, c int, index uint8, e entry, then then) {
	o := &s.groups[c].slot
	if index <= o.from && m.fault != inheritedTwice || index > o.from+1 && m.fault != gapsIgnored {
		return
	}
	m.apply(o, e)
	if o.follows != 0 {
		o.from = index
	}
	then(s, "group %d gets entry %d of its parent: %[3]s", c, int(index), e)
}
