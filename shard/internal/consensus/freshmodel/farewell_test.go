package freshmodel

// farewell is a message by which a replica says that it has dropped its leases. There are two kinds:
//
//   - A replica returns its lease, because the leader has asked for it.
//   - The replica ends a quiet connection with its last byte, and drops the leases first. The model
//     also allows this at a crash, which covers a process that dies just after it.
//
// A replica that uses a lease afterwards has asked for it over a newer connection, or later. So the
// message is out of date from then on.
type farewell uint8

const (
	nothing farewell = iota
	sent
	outdated
)

func (f *farewell) outdate() {
	if *f == sent {
		*f = outdated
	}
}

// matters reports whether it changes anything if to receives a farewell of a replica.
func (g *group) matters(f farewell, to *replica, from int) bool {
	switch g.fault {
	case oldEndOfHolder, oldEndOfLeader, endCoversInherited:
		return true
	}
	return f == sent && (to.holds[from] > 0 || to.now.ticks[from] > 0 || to.before.ticks[from] > 0)
}

// leave lets a living replica drop its leases, and say so to b. It also drops the lease that it has
// asked for and not got.
func (g *group) leave(s state, a, b int, then then) {
	if s.farewells == 0 {
		return
	}
	s.farewells--
	if g.fault != leaseKept {
		s.r[a].lease = 0
	}
	if g.fault != questionKept {
		s.r[a].question = question{}
	}
	s.r[a].farewell[b] = sent
	then(s, "%s drops its leases and says so to %s", a, b)
}

// sayGoodbye is what the kernel does when a process dies.
func (s *state) sayGoodbye(a int) {
	for b := range s.r {
		if b != a && s.r[b].up {
			s.r[a].farewell[b] = sent
		}
	}
}

// hearEnd lets a learn that b has dropped its leases, or has died.
func (g *group) hearEnd(s state, a, b int, then then) {
	f := s.r[b].farewell[a]
	if f == nothing || g.fault == noQuietConnection {
		return
	}
	s.r[b].farewell[a] = nothing
	r := &s.r[a]
	if f == sent || g.fault == oldEndOfHolder {
		r.holds[b] = 0
	}
	if f == sent || g.fault == oldEndOfLeader {
		r.endOwn(b)
	}
	if g.fault == endCoversInherited {
		r.inherited[b] = 0
	}
	then(s, "%s learns that %s has dropped its leases", a, b)
}

// endOwn notes that a leader has dropped its own leases.
func (r *replica) endOwn(leader int) { r.now.ended[leader], r.before.ended[leader] = true, true }

// breakOff is a connection that fails without an orderly end. It proves nothing: the process may
// live behind a firewall.
func (g *group) breakOff(s state, a, b int, then then) {
	if g.fault == brokenIsEnd && s.farewells > 0 {
		s.farewells--
		s.r[a].holds[b] = 0
		s.r[a].endOwn(b)
		then(s, "the connection from %s to %s breaks", a, b)
	}
}

// successorReleases reports whether a later leader has released an entry of its term.
func (s *state) successorReleases() bool {
	for i := range s.r {
		if r := &s.r[i]; s.leading(i) && r.term > 1 && r.ready() {
			return true
		}
	}
	return false
}
