package splitmodel

// stepsOfClients are writes, their repeats, and their answers.
func (m *model) stepsOfClients(s state, then then) {
	tried := false
	for i := range s.groups {
		o := &s.groups[i].slot
		tried = tried || o.answers != 0
		if !o.made() || !m.asked(&s, i) {
			continue
		}
		if !s.plainDone {
			m.commit(s, i, entry{kind: writePlain}, then)
		}
		if !s.renumbered || m.fault == renumberedInDoubt {
			m.commit(s, i, entry{kind: writeFirst}, then)
		}
		if s.renumbered {
			m.commit(s, i, entry{kind: writeOther}, then)
		}
		known := o.answers
		if o.plain > 0 {
			known |= plainWrite
		}
		if known&^s.seen != 0 && (i > 0 || s.released == s.groups[0].size) {
			next := s
			next.seen |= known
			then(next, "clients learn what group %[1]d has done", i, 0, entry{})
		}
	}
	if !s.renumbered && (!tried || m.fault == renumberedInDoubt) {
		s.renumbered = true
		then(s, "a client was refused, and gives its write the number %[1]d", 2, 0, entry{})
	}
}

// stepsOfFollower are those of the lease in group 0. Its leader releases an entry when the follower has it.
func (m *model) stepsOfFollower(s state, then then) {
	size := s.groups[0].size
	step := func(next state, what string) {
		if next != s {
			then(next, what, 0, 0, entry{})
		}
	}
	next := s
	if next.released = size; !s.leased || s.has == size || m.fault == splitReleased && s.groups[0].log[s.has].kind == takeAway {
		step(next, "group %[1]d releases its entries")
	}
	next = s
	if next.leased, next.has = !s.leased, s.released; s.leased {
		next.has = 0
	}
	step(next, "the follower of group %[1]d gets a lease, or loses it")
	next = s
	if next.has++; s.leased && s.has < size {
		step(next, "the follower of group %[1]d gets the next entry")
	}
}
