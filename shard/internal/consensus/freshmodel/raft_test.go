package freshmodel

// This file has what Raft does: elections, writes, copies of the log, and crashes.

// elect lets a and one voter more elect a.
func (g *group) elect(s state, a, voter int, then then) {
	term := s.newestTerm() + 1
	if term > g.terms || s.r[a].size == longest || s.r[voter].logIsNewer(&s.r[a]) {
		return
	}
	g.enter(&s, a, term)
	g.enter(&s, voter, term)
	r, commit := &s.r[a], s.r[a].commit
	r.forgetOthers()
	r.leads, r.commit = true, commit
	r.add(entry{term, begin})
	r.disk = r.size // the first entry of a term is stored as followers store theirs
	r.match[a] = r.size
	if g.fault != successorWaitsForNobody {
		for k := range r.inherited {
			if k != a {
				r.inherited[k] = untold
			}
		}
	}
	then(s, "%s is elected by %s", a, voter)
}

func (r *replica) logIsNewer(than *replica) bool {
	mine, other := r.log[r.size-1].term, than.log[than.size-1].term
	return mine > other || mine == other && r.size > than.size
}

func (r *replica) add(e entry) {
	r.log[r.size] = e
	r.size++
}

// cut removes all entries after the first ones.
func (r *replica) cut(size uint8) {
	clear(r.log[size:])
	r.size, r.disk = size, min(r.disk, size)
}

// enter moves a replica to a newer term. If it led, it keeps what it had committed, and must still
// apply.
func (g *group) enter(s *state, n int, term uint8) {
	r := &s.r[n]
	if term <= r.term {
		return
	}
	if r.leads {
		r.commit = max(r.commit, r.committed())
		s.resign(n, g.span)
	}
	r.term = term
	r.before.add(r.now)
	r.now = confirmations{}
}

// resign ends what a replica does as a leader. If it has not asked how long to wait, it waits for the
// length of a lease.
func (s *state) resign(n int, span uint8) {
	r := &s.r[n]
	r.leads = false
	for i, wait := range r.inherited {
		if wait == untold {
			r.inherited[i] = span
		}
	}
	if r.commit <= r.applied {
		r.forgetOthers()
	}
	for i := range s.r {
		if q := &s.r[i].question; q.atLeader() && int(q.leader) == n {
			*q = question{}
		}
	}
}

// forgetOthers clears what a leader knows of the others.
func (r *replica) forgetOthers() {
	r.match, r.holds, r.inherited, r.commit = [replicas]uint8{}, [replicas]uint8{}, [replicas]uint8{}, 0
}

// committed returns up to which entry a leader knows its log committed. An older term's entry is
// committed only together with one of this term.
func (r *replica) committed() uint8 {
	for j := r.size; j > r.applied; j-- {
		var have uint8
		for k, match := range r.match {
			if match >= j {
				have |= 1 << k
			}
		}
		if majority(have) && r.log[j-1].term == r.term {
			return j
		}
	}
	return r.applied
}

func (g *group) write(s state, a int, then then) {
	if !s.r[a].leads || s.writes == 0 || s.r[a].size == longest {
		return
	}
	s.writes--
	g.append(s, a, write0, "%s takes a write of key 0", then)
	if g.otherKey {
		g.append(s, a, write1, "%s takes a write of key 1", then)
	}
}

// append adds an entry to a leader's log. Its disk may write it later.
func (g *group) append(s state, a int, kind kind, text string, then then) {
	r := &s.r[a]
	r.add(entry{r.term, kind})
	r.match[a] = r.size
	if !g.ownDisk {
		r.disk = r.size
	}
	if g.fault != leaderUnmarked {
		g.mark(r, r.size)
	}
	then(s, text, a, none)
}

// store writes a leader's entries to its own disk.
func (g *group) store(s state, a int, then then) {
	if r := &s.r[a]; r.disk < r.size {
		r.disk = r.size
		then(s, "%s has its log on disk", a, none)
	}
}

// replicate sends b the next entry that it lacks. Or it tells a how much b has. The leader may use
// the answer much later.
func (g *group) replicate(s state, a, b int, then then) {
	leader, r := &s.r[a], &s.r[b]
	if !leader.leads || r.term > leader.term {
		return
	}
	var same uint8
	for same < min(leader.size, r.size) && leader.log[same] == r.log[same] {
		same++
	}
	if leader.match[b] == leader.size {
		return
	}
	g.enter(&s, b, leader.term)
	if leader.match[b] < same {
		leader.match[b] = same
		then(s, "%s learns how much %s has of its log", a, b)
		return
	}
	r.cut(same)
	r.add(leader.log[same])
	r.disk = r.size
	g.mark(r, r.size)
	leader.match[b] = r.size
	then(s, "%s sends its next entry to %s, which stores it", a, b)
}

func (g *group) crash(s state, a int, then then) {
	if s.crashes == 0 || g.atOnce && !g.inUse(&s, a) {
		return
	}
	s.crashes--
	s.resign(a, g.span)
	s.sayGoodbye(a)
	old := s.r[a]
	s.r[a] = replica{term: old.term, log: old.log, size: old.size, disk: old.disk, farewell: old.farewell}
	s.r[a].cut(old.disk)
	s.r[a].behind = s.r[a].size
	for i := range s.r {
		s.r[i].farewell[a] = nothing
	}
	if s.read.stage != noRead && int(s.read.at) == a {
		s.read = read{}
	}
	then(s, "%s crashes", a, none)
}

// restart starts the process again. It does not know which terms it has confirmed before.
func (g *group) restart(s state, a int, then then) {
	if g.atOnce {
		return
	}
	r := &s.r[a]
	r.up = true
	if g.fault != startUnnamed {
		for leader := range r.before.ticks {
			r.before.ticks[leader] = g.span
		}
	}
	then(s, "%s starts again", a, none)
}
