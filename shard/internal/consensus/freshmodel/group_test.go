package freshmodel

import (
	"slices"

	"github.com/ringraft/ringraft/integration/testkit/search"
)

// group is the model of one Raft group with three replicas, A, B and C. At first A leads. A replica
// may pause between any two steps.
type group struct {
	fault   fault
	readers []int // the replicas that are read from
	span    uint8 // the length of a lease in ticks

	// What may happen, and how often.
	writes, terms, crashes, farewells, snapshots uint8

	otherKey    bool // writes may also change key 1, and key 1 may be read
	sharedMarks bool // both keys have the same mark
	ownDisk     bool // a leader writes to its disk while its followers do
	transaction bool // a transaction over this group and another one changes key 0
	still       bool // no time passes: this is enough for some faults, and a smaller world

	// atOnce is for a leader that dies while leases are held. From then on no time passes, and the
	// search looks for a successor that releases an entry.
	atOnce bool
}

func (g *group) Start() (s state) {
	for i := range s.r {
		r := &s.r[i]
		r.up, r.term, r.size, r.disk, r.applied = true, 1, 1, 1, 1
		r.log[0] = entry{term: 1, kind: begin}
	}
	s.r[0].leads, s.r[0].match = true, [replicas]uint8{1, 1, 1}
	s.writes, s.crashes, s.farewells, s.snapshots = g.writes, g.crashes, g.farewells, g.snapshots
	return s
}

func (g *group) Wrong(s state) string {
	switch {
	case s.stale:
		return "the answer is older than what was known when the read began"
	case s.read.stage == leased && g.waitsForNothing(&s):
		return "the read waits for an entry that no log has"
	case g.atOnce && s.crashes == 0 && s.successorReleases():
		return "the successor has released entries, and no time has passed since the crash"
	}
	return ""
}

// steps lists all that may happen next.
func (g *group) Steps(s state, take func(state, event)) {
	if g.settled(&s) {
		return
	}
	then := func(next state, text string, a, b int) {
		g.forget(&next)
		take(next, event{text, a, b})
	}
	g.tick(s, then)
	for a := range s.r {
		if !s.r[a].up {
			g.restart(s, a, then)
			continue
		}
		g.crash(s, a, then)
		g.write(s, a, then)
		g.store(s, a, then)
		g.release(s, a, then)
		g.transact(s, a, then)
		g.markLate(s, a, then)
		g.prove(s, a, then)
		g.beginRead(s, a, then)
		for b := range s.r {
			g.ask(s, a, b, then)
			if a == b {
				continue
			}
			g.hearEnd(s, a, b, then)
			if !s.r[b].up {
				continue
			}
			g.elect(s, a, b, then)
			g.replicate(s, a, b, then)
			g.tell(s, a, b, then)
			g.install(s, a, b, then)
			g.succeed(s, a, b, then)
			g.leave(s, a, b, then)
			g.breakOff(s, a, b, then)
		}
	}
	g.decide(s, then)
	g.continueRead(s, then)
}

// then is called with the state after a step. The text says what happened, to replicas a and b.
type then func(next state, text string, a, b int)

const none = -1

func (g *group) tick(s state, then then) {
	if g.still || g.atOnce && s.crashes == 0 {
		return
	}
	for i := range s.r {
		r := &s.r[i]
		if g.fault != leaseForever {
			pass(&r.lease)
		}
		pass(&r.question.left)
		for k := range s.r {
			pass(&r.holds[k])
			pass(&r.inherited[k])
			pass(&r.now.ticks[k])
			pass(&r.before.ticks[k])
		}
	}
	then(s, "a tick passes", none, none)
}

// forget clears what no later step can tell apart. This makes the search shorter.
func (g *group) forget(s *state) {
	asks := s.newestTerm() < g.terms
	for i := range s.r {
		for _, wait := range s.r[i].inherited {
			asks = asks || wait > 0
		}
	}
	for i := range s.r {
		r := &s.r[i]
		if !asks {
			r.now, r.before = confirmations{}, confirmations{}
		}
		r.now.forget()
		r.before.forget()
		if !g.reads(i) {
			r.marks, r.behind = [keys]uint8{}, 0
		}
	}
	for i := range s.r {
		r := &s.r[i]
		for k := range s.r {
			if !g.matters(r.farewell[k], &s.r[k], i) {
				r.farewell[k] = nothing
			}
		}
	}
}

// settled reports whether no later answer can be too old: nothing more can be written, and all that
// was written is shown wherever somebody reads.
func (g *group) settled(s *state) bool {
	if s.writes > 0 || s.crashes > 0 || s.snapshots > 0 || g.transaction || g.atOnce || g.fault == removedAwaited {
		return false
	}
	for i := range s.r {
		r := &s.r[i]
		for key, newest := range s.newest {
			written, _ := r.version(key, r.size)
			shown, _ := r.version(key, r.applied)
			if written > newest || g.reads(i) && shown < newest {
				return false
			}
		}
	}
	return true
}

func (g *group) reads(n int) bool { return slices.Contains(g.readers, n) }

// inUse reports whether a leads, all readers hold leases, and all others have confirmed the term.
func (g *group) inUse(s *state, a int) bool {
	for i := range s.r {
		if g.reads(i) && s.r[i].lease == 0 || s.r[i].now.ticks[a] == 0 {
			return false
		}
	}
	return s.r[a].leads
}

// search searches the world with a fault.
func (g group) search(f fault, limit int) search.Result {
	g.fault = f
	return search.Run(&g, limit)
}
