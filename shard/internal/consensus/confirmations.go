package consensus

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A lease begins before a majority confirms the leader that gives it. So a new leader asks a majority
// when they last confirmed an older leader, and knows when the last older lease ends.
//
// The older leader itself may have no lease: because nobody has read there, or because it has stopped in
// good order. It tells the voters of the latter on its quiet connections.

// inheritPause is the pause before a new leader asks again. The voters may not have seen yet that the
// old leader has said farewell.
const inheritPause = 2 * time.Millisecond

// confirmations remember when this replica has confirmed a leader. They know the last two terms that it
// has confirmed: it may confirm a new leader before that one asks about the old one.
type confirmations struct {
	mu          sync.Mutex
	newest, old confirmed
	older       time.Time // when a term before these was confirmed
}

// confirmed is what a replica remembers of a leader.
type confirmed struct {
	term   uint64
	last   time.Time // when this replica has last confirmed it
	leader string    // the node that leads in term, or ""
	asked  time.Time // when it has last asked for a lease of its own
	line   lifeline  // on which it has asked
	gone   bool      // it has ended that connection
}

// note notes a confirmation of a leader, for another replica's lease. It must be called before this
// replica looks whether it is in that term. Otherwise it could confirm the term after it has answered
// a newer leader.
func (c *confirmations) note(term uint64, leader string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteLocked(term, leader)
}

// noteLocked returns what is remembered of the leader, or nil if its term is too old.
func (c *confirmations) noteLocked(term uint64, leader string) *confirmed {
	if term > c.newest.term {
		c.older = later(c.older, c.old.last)
		c.old, c.newest = c.newest, confirmed{term: term, leader: leader}
	}
	for _, x := range []*confirmed{&c.newest, &c.old} {
		if term == x.term {
			x.last = time.Now()
			x.leader = cmp.Or(x.leader, leader) // it is not known just after a start
			return x
		}
	}
	c.older = time.Now()
	return nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// noteOwn is note for the leader's own lease. quiet is the leader's quiet connection to this node, or 0.
func (c *confirmations) noteOwn(term uint64, leader string, quiet uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x := c.noteLocked(term, leader); x != nil {
		x.leader, x.asked, x.gone = leader, x.last, false
		x.line.use(quiet)
	}
}

// farewell notes that a node has ended a quiet connection.
func (c *confirmations) farewell(node string, quiet uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range []*confirmed{&c.newest, &c.old} {
		x.gone = x.gone || node == x.leader && x.line.ends(quiet)
	}
}

// before returns when this replica has last confirmed a term before the given one. It also returns the
// node that led then, if that node has no lease, as far as this replica knows.
func (c *confirmations) before(term uint64) (at time.Time, free string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x, older := &c.newest, later(c.old.last, c.older)
	if x.term >= term {
		x, older = &c.old, c.older
	}
	if x.term >= term {
		return older, ""
	}
	if time.Since(older) > leaseWait && (x.gone || time.Since(x.asked) > leaseWait) {
		free = x.leader
	}
	return later(x.last, older), free
}

// lifeline is the quiet connection on which somebody asks. Its end says that the leases that were
// asked for on it have ended. Questions can overtake each other. So if there was another connection,
// the end counts only when nothing from the time before it can last.
type lifeline struct {
	quiet uint64
	since time.Time // of the first question on it
	more  bool      // there was another one before
}

func (l *lifeline) use(quiet uint64) {
	if quiet != l.quiet || l.since.IsZero() {
		l.quiet, l.more, l.since = quiet, !l.since.IsZero(), time.Now()
	}
}

// ends reports whether the end of a connection ends everything that was asked for.
func (l *lifeline) ends(quiet uint64) bool {
	return quiet != 0 && quiet == l.quiet && (!l.more || time.Since(l.since) > leaseWait)
}

// confirm reports whether this replica is in a term, to the leader of that term on another node.
func (l *readLeases) confirm(term uint64, leader string, quiet uint64) bool {
	l.confirmations.noteOwn(term, leader, quiet)
	return l.Term() == term
}

// Vouch returns the replica's term. If the caller tells it to the group's leader, that counts as a
// confirmation of this term. It returns 0 while the leader is unknown or cold. A cold one gives no lease, but its successor would wait
// for the end of one.
func (r *Replica) Vouch() uint64 { return r.leases.vouch() }

func (l *readLeases) vouch() uint64 {
	for {
		term := l.Term()
		leader := l.Leader()
		if l.Term() != term {
			continue // it may be the leader of the next term
		}
		if leader == "" || l.isCold(leader) {
			return 0
		}
		l.confirmations.note(term, leader)
		if l.Term() == term {
			return term
		}
	}
}

// inherit tells holders when the leases of older leaders end.
func (l *readLeases) inherit(term uint64) {
	ctx, cancel := context.WithTimeout(l.ctx, leaseWait)
	defer cancel()
	for {
		confirmed, free, err := l.lastConfirmed(ctx, term)
		if err == nil && l.holders.inherit(term, confirmed, free) {
			return
		}
		if !tasks.Pause(ctx, inheritPause) {
			return
		}
	}
}

// lastConfirmed returns when any voter of a majority has last confirmed a term before this one. It also
// returns a node without a lease, if all voters name it whose confirmations still matter.
func (l *readLeases) lastConfirmed(ctx context.Context, term uint64) (at time.Time, free string, err error) {
	var told survey
	told.add(l.confirmations.before(term))
	err = l.majority(ctx, l.voters(), func(ctx context.Context, node string) bool {
		age, named, ok := l.host.cfg.Confirmed(ctx, node, l.group, term)
		if ok {
			told.add(time.Now().Add(-age), named)
		}
		return ok
	})
	at, free = told.result()
	return at, free, err
}

// survey is what voters have answered to lastConfirmed. Answers can still come after the result.
type survey struct {
	mu    sync.Mutex
	at    time.Time
	free  string
	split bool // the voters do not all name free
}

func (s *survey) add(confirmed time.Time, named string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = later(confirmed, s.at)
	if time.Since(confirmed) <= leaseWait {
		s.split = s.split || named == "" || s.free != "" && s.free != named
		s.free = named
	}
}

func (s *survey) result() (at time.Time, free string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.split {
		return s.at, ""
	}
	return s.at, s.free
}

// Confirmed answers a new leader: how long ago the replica here has last confirmed a term before this
// one, and which node that led then has no lease, or "". It returns false if the replica is not in this
// term.
func (h *Host) Confirmed(group, term uint64) (age time.Duration, free string, ok bool) {
	r := h.replicas.of(group)
	if r == nil || r.Term() != term {
		return 0, "", false
	}
	at, free := r.leases.confirmations.before(term)
	return time.Since(at), free, true
}

// Farewell notes that a node has said farewell on its quiet connection to this one. So it has dropped its leases before.
func (h *Host) Farewell(node string, quiet uint64) {
	for _, r := range h.replicas.all() {
		r.holders.farewell(node, quiet)
		r.leases.confirmations.farewell(node, quiet)
	}
}

// DropLeases makes all replicas here drop their leases. It must be called before this node ends a quiet
// connection.
func (h *Host) DropLeases() {
	for _, r := range h.replicas.all() {
		r.leases.own.drop()
	}
}
