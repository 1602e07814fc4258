package freshmodel

// read is a read that its replica answers with a lease. There is one at a time: reads change
// nothing, so one cannot disturb another.
type read struct {
	stage readStage
	at    uint8 // the replica
	key   uint8
	until uint8       // the mark of the key
	need  [keys]uint8 // the newest versions when the read began
}

type readStage uint8

const (
	noRead readStage = iota
	marked           // it has loaded the mark
	leased           // it has found a lease
	timed            // it has found a lease, and must still load the mark: see clockFirst
)

const allKeys = keys

// beginRead begins a read: it loads the mark of its key.
func (g *group) beginRead(s state, a int, then then) {
	if s.read.stage != noRead || !g.reads(a) {
		return
	}
	if g.fault == oldClock || g.fault == clockFirst {
		if s.r[a].lease > 0 {
			s.read = read{stage: timed, at: uint8(a), need: s.newest}
			then(s, "%s looks at its clock, and finds a lease", a, none)
		}
		return
	}
	s.read = read{stage: marked, at: uint8(a), need: s.newest, until: g.boundOf(&s.r[a], 0)}
	then(s, "a read of key 0 begins at %s, and loads the mark", a, none)
	if g.otherKey {
		s.read.key, s.read.until = 1, g.boundOf(&s.r[a], 1)
		then(s, "a read of key 1 begins at %s, and loads the mark", a, none)
	}
}

func (g *group) continueRead(s state, then then) {
	a := int(s.read.at)
	r := &s.r[a]
	switch s.read.stage {
	case timed:
		if g.fault == oldClock {
			s.read.need = s.newest // the read begins only now
		}
		s.read.stage, s.read.until = leased, g.boundOf(r, 0)
		then(s, "the read of key 0 at %s loads the mark", a, none)
	case marked:
		if r.lease == 0 {
			return
		}
		s.read.stage = leased
		if s.snapshots == 0 { // the state cannot become older
			g.endRead(&s)
		}
		then(s, "the read at %s finds a lease, and ends if it need not wait", a, none)
	case leased:
		if g.endRead(&s) {
			then(s, "the read at %s ends", a, none)
		}
	}
}

// endRead ends the read, unless it must wait. A read that ends later shows no older state.
func (g *group) endRead(s *state) bool {
	r := &s.r[s.read.at]
	if r.applied < g.awaited(s) || !g.answer(s, int(s.read.at), int(s.read.key), s.read.need) {
		return false
	}
	s.read = read{}
	return true
}

// awaited returns which entry must be applied before the read can end. Entries may have been removed
// from the log. The read does not wait for them.
func (g *group) awaited(s *state) uint8 {
	if g.fault == removedAwaited {
		return s.read.until
	}
	return min(s.read.until, s.r[s.read.at].size)
}

// waitsForNothing reports whether the read waits though its replica has applied its whole log.
func (g *group) waitsForNothing(s *state) bool {
	r := &s.r[s.read.at]
	return r.applied == r.size && r.applied < g.awaited(s)
}

// answer reads a key, or all keys, at a replica. It returns false if the read must wait for a
// transaction.
func (g *group) answer(s *state, a, key int, need [keys]uint8) bool {
	r := &s.r[a]
	for k := range s.newest {
		if key != k && key != allKeys {
			continue
		}
		version, locked := r.version(k, r.applied)
		if locked && g.fault != lockIgnored {
			return false
		}
		s.stale = s.stale || version < need[k]
		s.newest[k] = max(s.newest[k], version)
	}
	return true
}

// mark raises the marks of the keys that an entry may change. This happens before the entry is
// acknowledged.
func (g *group) mark(r *replica, index uint8) {
	if g.fault != markedLate {
		g.raise(r, index)
	}
}

// markLate marks the entries only now, with the fault markedLate.
func (g *group) markLate(s state, a int, then then) {
	if g.fault == markedLate {
		for index := range s.r[a].size {
			g.raise(&s.r[a], index+1)
		}
		then(s, "%s marks the keys of its entries", a, none)
	}
}

func (g *group) raise(r *replica, index uint8) {
	e := r.log[index-1]
	for key := range r.marks {
		if e.touches(key) && g.fault != noMarks && !(g.fault == prepareUnmarked && e.kind == prepare) {
			place := g.place(key)
			r.marks[place] = max(r.marks[place], index)
		}
	}
}

// boundOf returns which entry a read of a key must show. A leader's read passes all entries that it has not applied. Reads that
// wait for the mark instead show no older state, so they need no steps of their own.
func (g *group) boundOf(r *replica, key int) uint8 {
	mark := g.markOf(r, key)
	switch {
	case r.leads && (r.ready() || g.fault == unreadyPasses):
		return 0
	case !r.leads && g.fault == followerPasses:
		return min(mark, max(r.commit, r.applied))
	}
	return mark
}

// markOf returns the last entry that may change a key.
func (g *group) markOf(r *replica, key int) uint8 {
	mark := r.marks[g.place(key)]
	if g.fault == markOfNewestKey && mark > 0 && !r.log[mark-1].touches(key) {
		return 0
	}
	return mark
}

// place returns where the mark of a key is. Marks are found by a hash of the key.
func (g *group) place(key int) int {
	if g.sharedMarks {
		return 0
	}
	return key
}
