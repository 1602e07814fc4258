package freshmodel

// question is how a replica gets a lease. It also answers a read that began when it was asked.
type question struct {
	stage  stage
	leader uint8       // the leader that was asked
	voter  uint8       // the voter that the leader asks
	term   uint8       // the replica's term, if it has confirmed that itself
	left   uint8       // ticks until the lease would end: it counts from the question
	index  uint8       // what the replica must have applied first
	need   [keys]uint8 // the newest versions when the question was asked
}

type stage uint8

const (
	idle       stage = iota
	claimed          // only with askerConfirms: the replica has confirmed the leader's term itself
	half             // only with the fault noteFirst: the leader has noted the index
	registered       // the leader has made the replica a holder, and noted the index
	looked           // only with the fault confirmLate: a voter has looked at its term
	proved           // a majority has confirmed the leader's term
)

func (q *question) atLeader() bool {
	return q.stage == half || q.stage == registered || q.stage == looked
}

// ask lets a replica note the time and ask a leader. A question that arrives later gives a lease that
// ends earlier. So the model needs no pause between the two.
//
// The leader makes the replica a holder. Then it notes the index that the replica must reach. One
// lock covers both, and the release of entries.
func (g *group) ask(s state, a, leader int, then then) {
	l, r := &s.r[leader], &s.r[a]
	if g.fault == askerConfirms || g.fault == askerUnnoted {
		g.claim(s, a, leader, then)
		return
	}
	if !g.reads(a) || !s.leading(leader) || !l.ready() && g.fault != unready {
		return
	}
	r.question = question{stage: registered, leader: uint8(leader), left: g.span, index: l.applied, need: s.newest}
	if g.fault == committedNoted {
		r.question.index = l.committed()
	}
	if g.fault == slowClock {
		r.question.left++
	}
	if g.fault == noteFirst {
		r.question.stage = half
		then(s, "%s asks for a lease, and %s notes what is released", a, leader)
		return
	}
	s.hold(a, leader, g.span)
	then(s, "%s asks for a lease. %s makes it a holder, and notes what is released", a, leader)
}

// hold makes a replica a holder.
func (s *state) hold(a, leader int, span uint8) {
	if a != leader {
		s.r[leader].holds[a] = span
		s.r[a].farewell[leader].outdate()
	}
}

// prove continues the question of a replica.
func (g *group) prove(s state, a int, then then) {
	q := &s.r[a].question
	switch q.stage {
	case claimed:
		g.accept(s, a, then)
	case half:
		leader := int(q.leader)
		q.stage = registered
		s.hold(a, leader, g.span)
		then(s, "%s makes %s a holder", leader, a)
	case registered:
		for voter := range s.r {
			g.confirm(s, a, voter, then)
		}
	case looked:
		g.confirmLate(s, a, then)
	case proved:
		if g.take(&s, a) {
			then(s, "%s has reached the index, and has its lease", a, none)
		}
	}
}

// claim is another way to ask: the question tells the replica's term. If the leader has the same term,
// the two are a majority that has confirmed it. So the replica notes that it has confirmed the term.
func (g *group) claim(s state, a, leader int, then then) {
	r := &s.r[a]
	if !g.reads(a) || a == leader || !s.leading(leader) || s.r[leader].term != r.term {
		return
	}
	r.question = question{stage: claimed, leader: uint8(leader), term: r.term, left: g.span, need: s.newest}
	if g.fault == askerConfirms {
		r.now.note(leader, g.span)
	}
	then(s, "%s asks %s for a lease, and tells its term", a, leader)
}

// accept is the leader's part of it.
func (g *group) accept(s state, a int, then then) {
	q := &s.r[a].question
	leader := int(q.leader)
	l := &s.r[leader]
	if !s.leading(leader) || l.term != q.term || !l.ready() {
		return
	}
	q.index = l.applied
	s.hold(a, leader, g.span)
	s.confirmed(g, a, a)
	then(s, "%s has the same term. It makes %s a holder, and notes what is released", leader, a)
}

// ready reports whether a leader has released an entry of its own term.
func (r *replica) ready() bool { return r.applied > 0 && r.log[r.applied-1].term == r.term }

// confirm lets a voter confirm the leader's term. The leader and the voter are a majority.
func (g *group) confirm(s state, a, voter int, then then) {
	q := &s.r[a].question
	leader, v := int(q.leader), &s.r[voter]
	if voter == leader || !v.up || v.term > s.r[leader].term {
		return
	}
	g.enter(&s, voter, s.r[leader].term)
	if g.fault == confirmLate {
		q.stage, q.voter = looked, uint8(voter)
		then(s, "%s asks %s, which finds the term right", leader, voter)
		return
	}
	v.now.note(leader, q.left)
	s.confirmed(g, a, voter)
	then(s, "%s has its term confirmed by %s", leader, voter)
}

func (s *state) confirmed(g *group, a, voter int) {
	q := &s.r[a].question
	leader := int(q.leader)
	if g.fault != ownRoundsForgotten {
		s.r[leader].now.note(leader, q.left)
	}
	s.r[leader].farewell[voter].outdate()
	q.stage, q.leader, q.voter, q.term = proved, 0, 0, 0
	g.take(s, a)
}

// confirmLate is the second half of a faulty confirmation: the voter notes the time after it has
// looked at its term.
func (g *group) confirmLate(s state, a int, then then) {
	q := &s.r[a].question
	leader, voter := int(q.leader), int(q.voter)
	v := &s.r[voter]
	if !v.up {
		return
	}
	if v.term > s.r[leader].term {
		v.before.note(leader, q.left)
	} else {
		v.now.note(leader, q.left)
	}
	s.confirmed(g, a, voter)
	then(s, "%s notes the time, and confirms the term of %s", voter, leader)
}

// take begins the lease, if the state has reached its index. It also answers a read that began with
// the question.
func (g *group) take(s *state, a int) bool {
	r := &s.r[a]
	q := r.question
	if g.fault == announcementAssumed && !r.leads {
		q.index = 0
	}
	if r.applied < q.index || !g.answer(s, a, allKeys, q.need) {
		return false
	}
	if g.fault == leaseFromAnswer {
		q.left = g.span
	}
	if (r.applied >= r.behind || g.fault == leaseAtStart) && q.left >= r.lease {
		r.lease = q.left
	}
	r.question = question{}
	return true
}
