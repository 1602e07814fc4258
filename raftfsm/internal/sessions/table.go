package sessions

import (
	"cmp"
	"container/heap"
	"slices"
)

// Table holds the sessions of a group.
type Table struct {
	opened uint64 // no session has a higher id. It never falls
	byID   map[uint64]*Session
	ends   ends   // the same sessions as byID
	bytes  int64  // logical bytes of all sessions
	sum    uint64 // the sum of their terms
}

// New returns an empty table.
func New() Table { return Table{byID: map[uint64]*Session{}} }

// Len includes the expired sessions that are not removed yet.
func (t *Table) Len() int { return len(t.ends) }

// Bytes returns the logical bytes of all sessions and their answers.
func (t *Table) Bytes() int64 { return t.bytes }

// Digest returns the sum of the terms of all sessions and their answers.
func (t *Table) Digest() uint64 { return t.sum }

// Opened returns the highest id that is used up.
func (t *Table) Opened() uint64 { return t.opened }

// SkipIDs uses up all ids through last.
func (t *Table) SkipIDs(last uint64) { t.opened = max(t.opened, last) }

// Get returns a session, also an expired one, or nil.
func (t *Table) Get(id uint64) *Session { return t.byID[id] }

// Open adds a session with the next id.
func (t *Table) Open(owner uint64, ttl, now int64) *Session {
	t.opened++
	x := &Session{id: t.opened, owner: owner, ttl: ttl, deadline: now + ttl, floor: 1}
	x.recount()
	t.Add(x)
	return x
}

// Add adds a session of a snapshot.
func (t *Table) Add(x *Session) {
	t.byID[x.id] = x
	heap.Push(&t.ends, x)
	t.bytes += x.bytes
	t.sum += x.sum
}

// End removes a session with its answers.
func (t *Table) End(x *Session) {
	delete(t.byID, x.id)
	heap.Remove(&t.ends, x.place)
	x.place = -1
	t.bytes -= x.bytes
	t.sum -= x.sum
}

// Due returns the session with the earliest deadline if that has passed, else nil. If several have it, the lowest id comes
// first.
func (t *Table) Due(now int64) *Session {
	if len(t.ends) == 0 || t.ends[0].deadline > now {
		return nil
	}
	return t.ends[0]
}

// Use extends a session at the time now. It removes the answers to numbers below acknowledged.
func (t *Table) Use(x *Session, now int64, acknowledged uint64) {
	deadline, floor := now+x.ttl, max(x.floor, acknowledged)
	if deadline == x.deadline && floor == x.floor {
		return
	}
	if deadline != x.deadline { // true once per entry at most
		x.deadline = deadline
		heap.Fix(&t.ends, x.place)
	}
	if floor > x.floor {
		x.floor = floor
		t.forget(x)
	}
	before := x.own
	x.own = x.term()
	t.count(x, 0, x.own-before)
}

// forget removes the answers to numbers below the floor.
func (t *Table) forget(x *Session) {
	list := x.answers.list()
	n := 0
	for n < len(list) && list[n].sequence < x.floor {
		t.count(x, -list[n].cost(), -list[n].term)
		n++
	}
	x.answers.drop(n)
}

// Keep stores a copy of the encoded result of a command that has no answer yet.
func (t *Table) Keep(x *Session, sequence uint64, encoded []byte) {
	a := newAnswer(x.id, sequence, encoded)
	place, _ := x.answers.find(a.sequence)
	x.answers.insert(place, a)
	t.count(x, a.cost(), a.term)
}

func (t *Table) count(x *Session, bytes int64, sum uint64) {
	x.bytes += bytes
	x.sum += sum
	t.bytes += bytes
	t.sum += sum
}

// Copies returns copies of all sessions, in ascending order of their ids. They share only the
// encodings of long answers, which never change.
func (t *Table) Copies() []Session {
	all := make([]Session, len(t.ends))
	for i, x := range t.ends {
		all[i] = *x
		all[i].answers = answers{memory: slices.Clone(x.answers.list())}
	}
	slices.SortFunc(all, func(a, b Session) int { return cmp.Compare(a.id, b.id) })
	return all
}

// ends is a heap of sessions by deadline, and by id if deadlines are equal. So the order does not
// depend on how the heap was built.
type ends []*Session

// Len, Less, Swap, Push and Pop are for container/heap.
func (e ends) Len() int { return len(e) }

func (e ends) Less(i, j int) bool {
	if e[i].deadline != e[j].deadline {
		return e[i].deadline < e[j].deadline
	}
	return e[i].id < e[j].id
}

func (e ends) Swap(i, j int) {
	e[i], e[j] = e[j], e[i]
	e[i].place, e[j].place = i, j
}

func (e *ends) Push(x any) {
	s := x.(*Session)
	s.place = len(*e)
	*e = append(*e, s)
}

func (e *ends) Pop() any {
	last := len(*e) - 1
	s := (*e)[last]
	(*e)[last] = nil // so that the session can be freed
	*e = (*e)[:last]
	return s
}

// Shift adds so many ms to all deadlines.
func (t *Table) Shift(by int64) {
	for _, x := range t.ends {
		before := x.own
		x.deadline = max(x.deadline+by, x.ttl)
		x.own = x.term()
		t.count(x, 0, x.own-before)
	}
	heap.Init(&t.ends)
}
