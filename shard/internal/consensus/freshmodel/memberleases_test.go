package freshmodel

// committed returns up to which entry a majority has the log.
func (r *member) committed() uint8 {
	for j := r.size; j > r.released; j-- {
		var have set
		for k, match := range r.match {
			if match >= j {
				have |= 1 << k
			}
		}
		if have.majorityOf(r.newest().voters) && r.log[j-1].term == r.term {
			return j
		}
	}
	return r.released
}

func (m *members) release(s membersState, a int, take func(membersState, event)) {
	r := &s.r[a]
	to := r.committed()
	for k := range r.match {
		if r.holds[k] > 0 || r.inherited[k] > 0 {
			to = min(to, r.match[k])
		}
	}
	if to <= r.released {
		return
	}
	r.released = to
	if to > s.released {
		s.released, s.last = to, r.log[to-1]
	}
	take(s, event{"%s releases its entries", a, none})
}

// lease gives b a lease, once b has what is released. A majority confirms the term.
func (m *members) lease(s membersState, a, b int, take func(membersState, event)) {
	leader := &s.r[a]
	if leader.log[leader.released-1].term != leader.term || leader.match[b] < leader.released {
		return
	}
	if !leader.newest().all().has(b) && m.fault != removedServed || leader.changing() && m.fault != joiningServed {
		return
	}
	for _, voters := range majorities(leader.newest().voters, a) {
		next := s
		if !next.confirm(leader.term, voters, m.span) {
			continue
		}
		if a != b {
			next.r[a].holds[b] = m.span
		}
		next.r[b].lease = m.span
		take(next, event{"%s gives %s a lease", a, b})
	}
}

func (s *membersState) confirm(term uint8, voters set, span uint8) bool {
	for i := range s.r {
		if !voters.has(i) {
			continue
		}
		if s.r[i].term > term {
			return false
		}
		s.r[i].enter(term)
		s.r[i].confirmed = span
	}
	return true
}

func (m *members) replicate(s membersState, a, b int, take func(membersState, event)) {
	leader, r := &s.r[a], &s.r[b]
	if a == b || !leader.newest().all().has(b) || r.term > leader.term || leader.match[b] == leader.size {
		return
	}
	r.enter(leader.term)
	same := uint8(0)
	for same < min(leader.size, r.size) && leader.log[same] == r.log[same] {
		same++
	}
	if leader.match[b] == same {
		clear(r.log[same:])
		r.log[same], r.size = leader.log[same], same+1
		same++
	}
	leader.match[b] = same
	take(s, event{"%s sends its next entry to %s", a, b})
}
