package splitmodel

import "fmt"

// model is the protocol, or one that breaks a rule.
type model struct {
	fault fault
	quiet bool // nobody writes: this is enough for some faults, and a smaller world
}

const (
	mostChanges = 2
	longest     = 10 // entries in a log
)

// state is what the cluster has. Group 0 is there from the beginning. Group n is the child of change n.
type state struct {
	groups  [mostChanges + 1]group
	changes [mostChanges + 1]change
	begun   uint8 // changes

	released uint8 // entries of group 0 that somebody may have seen
	leased   bool  // a follower of group 0 answers reads from memory
	has      uint8 // entries that it has received

	seen       writes // acknowledged to clients
	plainDone  bool
	renumbered bool
}

// change is what the cluster map says of a change.
type change struct {
	parent  uint8
	takes   bool // the slot goes to the child
	outcome outcome
}

// then is called with the state after a step. The text says what happened, with a, b and e as its first, second and third argument.
type then func(next state, text string, a, b int, e entry)

type event struct {
	text string
	a, b int
	e    entry
}

func (e event) String() string { return fmt.Sprintf(e.text, e.a, e.b, e.e) }

type outcome uint8

const (
	undecided outcome = iota
	published
	givenUp
)

// group is what a group has: its log, and the state of the slot after that.
type group struct {
	slot slot
	log  [longest]entry
	size uint8
}

func (m *model) Start() (s state) {
	s.groups[0].slot.exists = true
	return s
}

// inMap reports whether a group is in some cluster map, new or old.
func (s *state) inMap(group int) bool {
	return group == 0 || s.changes[group].outcome == published
}

// asked reports whether clients ask a group for the slot. They may have an old map.
func (m *model) asked(s *state, group int) bool {
	return group == 0 || s.changes[group].takes && (s.inMap(group) || m.fault == servedEarly)
}

// mapOwner returns the group to which the newest map gives the slot.
func (s *state) mapOwner() (group uint8) {
	for i, c := range s.changes {
		if i > 0 && c.outcome == published && c.takes {
			group = uint8(i)
		}
	}
	return group
}

func (s *state) changing() bool { return s.begun > 0 && s.changes[s.begun].outcome == undecided }

func (m *model) Wrong(s state) string {
	owners := 0
	for i := range s.groups {
		o := &s.groups[i].slot
		if o.plain > 1 || o.numbered > 1 {
			return fmt.Sprintf("group %d has done a write twice", i)
		}
		if !m.asked(&s, i) || !o.serves() {
			continue
		}
		owners++
		if !o.shows(s.seen) {
			return fmt.Sprintf("group %d serves the slot, and lacks an acknowledged write", i)
		}
	}
	switch {
	case owners > 1:
		return "two groups serve the slot"
	case !s.groups[s.mapOwner()].slot.made():
		return "the map gives the slot to a group that is not made yet"
	}
	if s.leased {
		if o := m.follower(&s); o.serves() && !o.shows(s.seen) {
			return "the follower answers from memory, and does not show an acknowledged write"
		}
	}
	return ""
}

// follower returns the state from which the follower of group 0 answers: that after all entries that it has received.
func (m *model) follower(s *state) slot {
	o, log := m.Start().groups[0].slot, s.groups[0].log[:s.has]
	for n := len(log); m.fault == splitUnawaited && n > 0 && log[n-1].kind == takeAway; n-- {
		log = log[:n-1]
	}
	for _, e := range log {
		m.apply(&o, e)
	}
	return o
}

// Ended reports whether no change is in progress, and somebody serves the slot.
func (m *model) Ended(s state) bool {
	return !s.changing() && s.groups[s.mapOwner()].slot.serves()
}
