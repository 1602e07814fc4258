package freshmodel

// This file has what comes after Raft's commit: the release of an entry, and its notice.

// release lets a replica apply what was committed while it led, and answer its clients.
//
// It needs no leadership: a leader that was replaced between commit and apply does the same. It
// waits until the entries are on its disk, and until no holder of a lease lacks them.
func (g *group) release(s state, a int, then then) {
	r := &s.r[a]
	to := r.commit
	if r.leads {
		to = max(to, r.committed())
	}
	if g.fault != releaseBeforeDisk {
		to = min(to, r.disk)
	}
	switch {
	case g.fault == releaseEarly && r.leads, g.fault == deposedWaitsForNobody && !r.leads:
	case g.fault == releaseLate, g.fault == committedNoted:
		g.check(s, a, min(to, r.heldBy()), then)
		to = r.checked
	default:
		to = min(to, r.heldBy())
	}
	if to <= r.applied {
		return
	}
	r.applied, r.checked = to, 0
	s.show(r, to)
	s.notePrepared(r)
	if r.commit <= to {
		r.commit = 0
		if !r.leads {
			r.forgetOthers()
		}
	}
	then(s, "%s releases and applies its entries, and answers", a, none)
}

// check is for a replica that looks at the holders, and releases entries in a later step.
func (g *group) check(s state, a int, to uint8, then then) {
	if r := &s.r[a]; to > max(r.applied, r.checked) {
		r.checked = to
		then(s, "%s looks which entries no holder lacks", a, none)
	}
}

// heldBy returns up to which entry all have the log that may hold a lease.
func (r *replica) heldBy() uint8 {
	to := r.size
	for k := range r.match {
		if r.holds[k] > 0 || r.inherited[k] > 0 {
			to = min(to, r.match[k])
		}
	}
	return to
}

// tell tells b what a has released. b applies it without a wait.
func (g *group) tell(s state, a, b int, then then) {
	leader, r := &s.r[a], &s.r[b]
	if !leader.leads || r.term > leader.term {
		return
	}
	releasable := min(leader.committed(), leader.disk, leader.heldBy())
	to := max(leader.applied, min(releasable, leader.olderEntries()))
	switch g.fault {
	case tellEarly:
		to = leader.committed()
	case tellUnapplied:
		to = max(to, releasable)
	}
	to = min(to, leader.match[b])
	if to <= r.applied {
		return
	}
	g.enter(&s, b, leader.term)
	r.applied = to
	if r.commit <= to && !r.leads {
		r.forgetOthers()
	}
	then(s, "%s tells %s what is released, and it applies that", a, b)
}

// olderEntries returns how many entries of the log are of earlier terms.
func (r *replica) olderEntries() (n uint8) {
	for n < r.size && r.log[n].term < r.term {
		n++
	}
	return n
}

// install sends b a snapshot in place of entries. So b has no marks for them.
func (g *group) install(s state, a, b int, then then) {
	leader, r := &s.r[a], &s.r[b]
	if s.snapshots == 0 || !leader.leads || r.term > leader.term {
		return
	}
	s.snapshots--
	newest := leader.applied
	if g.fault == snapshotEarly {
		newest = leader.committed()
	}
	g.enter(&s, b, leader.term)
	// The newest snapshot may be older than the leader's state, and than the follower's.
	for to := uint8(1); to <= newest; to++ {
		next := s
		next.restore(b, leader.log, to)
		if to < r.applied {
			g.stepBack(&next, b)
		}
		next.r[a].match[b] = max(next.r[a].match[b], to)
		then(next, "%s sends a snapshot to %s, which restores it", a, b)
	}
}

// stepBack is for a replica that gets an older state than it had. It drops its lease, and its reads
// begin again.
func (g *group) stepBack(s *state, n int) {
	if g.fault != restoreKeepsLease {
		s.r[n].lease = 0
	}
	if g.fault != restoreKeepsReads && s.read.stage != noRead && int(s.read.at) == n {
		s.read = read{}
	}
}

// restore replaces the state of a replica, and the part of its log that the snapshot covers.
func (s *state) restore(n int, log [longest]entry, to uint8) {
	r := &s.r[n]
	if r.size < to || r.log[to-1] != log[to-1] {
		r.cut(0)
		for _, e := range log[:to] {
			r.add(e)
		}
		r.disk = r.size
	}
	r.applied = to
	if r.commit <= to && !r.leads {
		r.forgetOthers()
	}
}
