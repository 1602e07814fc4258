package freshmodel

// This file has a transaction over two groups. It writes key 0 of this group, and a key of another
// group, which decides. The other group is one value that all see at once: fresh reads there are
// linearizable, which is what this model is about.
//
// Somebody who has seen the transaction in the other group must see it here, too.

// transact adds the entries of a transaction to a leader's log.
func (g *group) transact(s state, a int, then then) {
	r := &s.r[a]
	if !g.transaction || !r.leads || r.size == longest {
		return
	}
	prepared, finished := r.has(prepare), r.has(finish)
	if !prepared && s.prepared == 0 {
		g.append(s, a, prepare, "%s takes the first half of the transaction, which locks key 0", then)
	}
	if prepared && !finished && s.decided {
		g.append(s, a, finish, "%s takes the second half of the transaction, which unlocks key 0", then)
	}
}

func (r *replica) has(kind kind) bool { return r.find(kind) > 0 }

// find returns the index of the first entry of a kind, or 0.
func (r *replica) find(kind kind) uint8 {
	for i, e := range r.log[:r.size] {
		if e.kind == kind {
			return uint8(i + 1)
		}
	}
	return 0
}

// notePrepared tells the coordinator that the transaction is prepared, if a replica has applied that.
func (s *state) notePrepared(r *replica) {
	if at := r.find(prepare); at > 0 && at <= r.applied {
		s.prepared = at
	}
}

// decide commits the transaction in the other group. From now on, a read of key 0 must show what a
// later entry has written.
func (g *group) decide(s state, then then) {
	if g.fault == decidedEarly {
		for i := range s.r {
			if s.r[i].leads {
				s.prepared = max(s.prepared, s.r[i].find(prepare))
			}
		}
	}
	if s.prepared == 0 || s.decided {
		return
	}
	s.decided = true
	s.newest[0] = max(s.newest[0], s.prepared+1)
	then(s, "the other group commits the transaction, and shows it", none, none)
}
