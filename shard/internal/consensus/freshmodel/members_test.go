package freshmodel

import (
	"math/bits"
	"slices"

	"github.com/ringraft/ringraft/integration/testkit/search"
)

// members is the model of changes of membership, with four replicas. Those without a vote get the log,
// too. A leader may add a replica without a vote, give it one, and remove any other replica, one change
// after the other. One that was removed can come back with its log. If it has lost that, it has another
// name. So D can be on the node of one that was removed. Another leader can take over at any moment, also in the middle
// of a change. All replicas are read from.
//
// This model has no reads. It looks for the one fact that reads depend on: who holds a lease has all
// released entries. A lease is given in one step, since the other model has the pauses within it.
type members struct {
	fault   fault
	terms   uint8
	span    uint8 // the length of a lease in ticks
	entries uint8 // in a log, at most longestChanges
	first   change
	still   bool // no time passes: this is enough for some faults, and a smaller world
	moved   set  // the replicas that may be added, removed and given a vote
}

const (
	servers        = 4
	longestChanges = 5
)

// membersState is the state of the group.
type membersState struct {
	r        [servers]member
	released uint8  // entries that somebody has seen
	last     change // the last of them
}

type member struct {
	leads    bool
	term     uint8
	log      [longestChanges]change
	size     uint8
	released uint8 // entries that it has released

	lease     uint8 // ticks until it ends
	confirmed uint8 // ticks until the leases end that rest on confirmations of this term
	before    uint8 // the same for older terms

	// What it knows as a leader.
	match, holds, inherited [servers]uint8
	changed                 uint8 // ticks until the next change of members may begin
}

// change is an entry of the log.
type change struct {
	term            uint8
	voters, readers set // from this entry on
}

// set is a set of replicas, one per bit.
type set uint8

func (s set) has(n int) bool        { return s&(1<<n) != 0 }
func (s set) majorityOf(o set) bool { return 2*bits.OnesCount8(uint8(s&o)) > bits.OnesCount8(uint8(o)) }

// newest returns the last entry, committed or not.
func (m *member) newest() change {
	if m.size == 0 {
		return change{}
	}
	return m.log[m.size-1]
}

// changing reports whether the last change is not committed.
func (m *member) changing() bool {
	now, then := m.newest(), m.log[m.committed()-1]
	return now.voters != then.voters || now.readers != then.readers
}

// knew reports whether a replica has ever been a member.
func (m *member) knew(b int) bool {
	return slices.ContainsFunc(m.log[:m.size], func(c change) bool { return c.all().has(b) })
}

// all returns who gets the log.
func (c change) all() set { return c.voters | c.readers }

func (m *members) Start() (s membersState) {
	first := m.first
	first.term = 1
	for i := range s.r {
		s.r[i].released = 1
		if first.all().has(i) {
			s.r[i] = member{term: 1, size: 1, released: 1}
			s.r[i].log[0] = first
			s.r[0].match[i] = 1
		}
	}
	s.r[0].leads = true
	s.released, s.last = 1, first
	return s
}

func (m *members) Wrong(s membersState) string {
	for i := range s.r {
		if r := &s.r[i]; r.lease > 0 && (r.size < s.released || r.log[s.released-1] != s.last) {
			return string(rune('A'+i)) + " holds a lease and lacks a released entry"
		}
	}
	return ""
}

func (m *members) Steps(s membersState, then func(membersState, event)) {
	take := func(next membersState, e event) {
		m.forget(&next)
		then(next, e)
	}
	m.tick(s, take)
	for a := range s.r {
		m.elect(s, a, take)
		if !s.r[a].leads {
			continue
		}
		m.change(s, a, take)
		m.release(s, a, take)
		for b := range s.r {
			m.lease(s, a, b, take)
			m.replicate(s, a, b, take)
		}
	}
}

// forget clears what no later step can tell apart. This makes the search shorter.
func (m *members) forget(s *membersState) {
	newest := uint8(0)
	for i := range s.r {
		newest = max(newest, s.r[i].term)
	}
	for i := range s.r {
		r := &s.r[i]
		if newest == m.terms {
			r.confirmed, r.before = 0, 0
		}
		if r.size == m.entries {
			r.changed = 0
		}
		if r.released == m.entries {
			r.holds, r.inherited = [servers]uint8{}, [servers]uint8{}
		}
	}
}

func (m *members) tick(s membersState, take func(membersState, event)) {
	if m.still {
		return
	}
	for i := range s.r {
		r := &s.r[i]
		for _, ticks := range []*uint8{&r.lease, &r.confirmed, &r.before, &r.changed} {
			pass(ticks)
		}
		for k := range s.r {
			pass(&r.holds[k])
			pass(&r.inherited[k])
		}
	}
	take(s, event{"a tick passes", none, none})
}

func (r *member) enter(term uint8) {
	if term > r.term {
		*r = member{term: term, log: r.log, size: r.size, released: r.released, lease: r.lease, before: max(r.before, r.confirmed)}
	}
}

// search searches the world with a fault.
func (m members) search(f fault, limit int) search.Result {
	m.fault = f
	return search.Run(&m, limit)
}
