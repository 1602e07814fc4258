package freshmodel

import "math/bits"

// elect lets a majority elect a. It also tells a how long the leases of older terms may last.
func (m *members) elect(s membersState, a int, take func(membersState, event)) {
	term := uint8(0)
	for i := range s.r {
		term = max(term, s.r[i].term+1)
	}
	r := &s.r[a]
	if term > m.terms || r.size == m.entries || !r.newest().voters.has(a) {
		return
	}
	for _, voters := range majorities(r.newest().voters, a) {
		next := s
		if !next.vote(a, term, voters) {
			continue
		}
		leader := &next.r[a]
		var wait uint8
		for i := range next.r {
			if voters.has(i) {
				wait = max(wait, next.r[i].before)
			}
		}
		for k := range leader.inherited {
			counts := leader.newest().all()
			if m.fault == nonvotersForgotten {
				counts = leader.newest().voters
			}
			if k != a && counts.has(k) {
				leader.inherited[k] = wait
			}
		}
		if m.fault != changedAtStart {
			leader.changed = m.span
		}
		take(next, event{"%s is elected, and knows how long to wait for older leases", a, none})
	}
}

// majorities returns the smallest majorities of the voters that have a replica.
func majorities(voters set, with int) (all []set) {
	need := bits.OnesCount8(uint8(voters))/2 + 1
	for s := range set(1 << servers) {
		if s&voters == s && s.has(with) && bits.OnesCount8(uint8(s)) == need {
			all = append(all, s)
		}
	}
	return all
}

func (s *membersState) vote(a int, term uint8, voters set) bool {
	last := s.r[a].newest().term
	for i := range s.r {
		r := &s.r[i]
		if !voters.has(i) {
			continue
		}
		if t := r.newest().term; t > last || t == last && r.size > s.r[a].size {
			return false
		}
		r.enter(term)
	}
	r := &s.r[a]
	r.leads = true
	r.add(a, r.newest())
	return true
}

// add adds an entry to the log of leader a.
func (r *member) add(a int, c change) {
	c.term = r.term
	r.log[r.size] = c
	r.size++
	r.match[a] = r.size
}

// change lets a leader change another replica. The last change must be committed, and an entry of this
// term.
func (m *members) change(s membersState, a int, take func(membersState, event)) {
	r := &s.r[a]
	if r.size == m.entries || r.committed() < r.size || r.changed > 0 {
		return
	}
	for b := range s.r {
		if b == a || !m.moved.has(b) {
			continue
		}
		next := s
		leader, now, one := &next.r[a], r.newest(), set(1<<b)
		if m.fault != changesAtOnce {
			leader.changed = m.span
		}
		switch {
		case !now.all().has(b):
			if m.fault == oldName && r.knew(b) {
				next.r[b] = member{released: 1}
			}
			now.readers |= one
			leader.add(a, now)
			take(next, event{"%s adds %s", a, b})
			continue
		case now.readers.has(b) && leader.match[b] == leader.size:
			vote := next
			now.readers, now.voters = now.readers&^one, now.voters|one
			vote.r[a].add(a, now)
			take(vote, event{"%s gives %s a vote", a, b})
		}
		m.remove(next, a, b, take)
	}
}

// remove lets a leader remove a replica that has no lease.
func (m *members) remove(s membersState, a, b int, take func(membersState, event)) {
	leader := &s.r[a]
	if held := leader.holds[b] > 0 || leader.inherited[b] > 0; held && m.fault != removedForgotten && m.fault != removedEarly {
		return
	}
	if m.fault == removedForgotten {
		leader.holds[b], leader.inherited[b] = 0, 0
	}
	now := leader.newest()
	leader.add(a, change{voters: now.voters &^ (1 << b), readers: now.readers &^ (1 << b)})
	take(s, event{"%s removes %s", a, b})
}
