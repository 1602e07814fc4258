package consensus

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// leadership tracks whether this replica may act as its group's leader. A new leader is ready once it has applied the first entry of its
// own term. Before that it must not answer. A leader can hand over (handover.go), and change the members (change.go).
type leadership struct {
	*instance
	announcer *announcer
	dormant   func() *Dormancy
	beginTerm func(term uint64) (index uint64, ok bool) // returns when the first entry of a term is applied

	changed tasks.Signal // wakes watch: the role or the leader may have changed
	// ready is the term whose first entry this replica has applied as the leader, or 0. Only watch writes it. It lags behind Raft, so
	// readyTerm checks it against Raft's term and role.
	ready     atomic.Uint64
	inherited atomic.Uint64                 // the end of the log before the first entry of the last term that this replica has won
	leaderCtx atomic.Pointer[leaderContext] // never nil; watch ends and replaces it after each change
	changing  atomic.Int32                  // 1 while a change of the members is not committed, otherwise 0

	deposition deposition

	mu             sync.Mutex
	since          time.Time                  // when the leader became ready; it is set before ready
	handed         map[raft.ServerID]handover // the last handover to each replica
	membersChanged time.Time                  // when this leader last tried to change the members
}

// newLeadership needs the instance's context. Its caller runs watch, once Raft has started.
func newLeadership(in *instance, announcer *announcer, dormant func() *Dormancy, beginTerm func(uint64) (uint64, bool)) *leadership {
	l := &leadership{
		instance:  in,
		announcer: announcer,
		dormant:   dormant,
		beginTerm: beginTerm,
		changed:   tasks.NewSignal(),
		handed:    map[raft.ServerID]handover{},
	}
	l.newLeaderContext()
	return l
}

// observe gets events from Raft. It must not block.
func (l *leadership) observe(o *raft.Observation) bool {
	switch o.Data.(type) {
	case raft.RaftState, raft.LeaderObservation:
		l.changed.Send()
	case raft.ResumedHeartbeatObservation:
		l.nudge()
	}
	return false // nobody else wants it
}

// watch follows the replica's role, and prepares it to lead when it has won an election. maintain
// makes it look again if it could not take over.
func (l *leadership) watch() {
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.changed:
		}
		if notify := l.host.cfg.LeaderChanged; notify != nil {
			notify()
		}
		term, leads := l.leads()
		switch {
		case !leads:
			was := l.ready.Swap(0)
			if was != 0 {
				l.log.Info("this node no longer leads the group", "term", was)
			}
			if leader := l.Leader(); leader != "" && leader != l.node {
				l.deposition.noteOtherLeader()
			}
		case l.ready.Load() != term:
			l.takeOver(term)
		}
		l.newLeaderContext().end()
	}
}

// maintain wakes watch if the readiness does not match Raft's role.
func (l *leadership) maintain() {
	term, leads := l.leads()
	if ready := l.ready.Load(); leads && ready == term || !leads && ready == 0 {
		return
	}
	l.changed.Send()
}

// leaderContext is a context that ends when the replica learns of another leader.
type leaderContext struct {
	context.Context
	end context.CancelFunc
}

// newLeaderContext replaces the context, and returns the old one.
func (l *leadership) newLeaderContext() *leaderContext {
	next := new(leaderContext)
	next.Context, next.end = context.WithCancel(l.ctx)
	return l.leaderCtx.Swap(next)
}

// LeaderContext returns a context that ends when this replica learns of another leader.
func (r *Replica) LeaderContext() context.Context { return r.leadership.leaderCtx.Load() }

// takeOver makes the replica ready to lead in a term, if it can apply the term's first entry.
func (l *leadership) takeOver(term uint64) {
	l.ready.Store(0)
	first, ok := l.beginTerm(term)
	if !ok {
		return
	}
	if now, leads := l.leads(); !leads || now != term {
		return
	}
	l.mu.Lock()
	l.since = time.Now()
	l.mu.Unlock()
	l.deposition.led.Store(term)
	l.ready.Store(term)
	l.announcer.committed(entryID{first, term})
	l.log.Info("this node leads the group", "term", term)
}

// committed gets the last entry of each batch that was applied. If this replica leads, the entry is
// committed.
func (l *leadership) committed(e entryID) {
	if l.ready.Load() == e.term {
		l.announcer.committed(e)
	}
}

// readyTerm returns the term in which this replica may act as leader, or 0.
func (l *leadership) readyTerm() uint64 {
	term := l.ready.Load()
	if term == 0 || l.raft.State() != raft.Leader || l.raft.CurrentTerm() != term {
		return 0
	}
	return term
}

// actingTerm returns the term in which this replica is ready to lead, or leads while it is dormant, or 0.
func (l *leadership) actingTerm() uint64 {
	if l.dormant() == nil {
		return l.readyTerm()
	}
	term, leads := l.leads()
	if !leads {
		return 0
	}
	return term
}

// Leads reports whether this replica may act as the group's leader.
func (r *Replica) Leads() bool { return r.leadership.readyTerm() != 0 }

// commitLimit returns up to which index followers may apply. No follower shows more than a replica that Leads, so reads there wait for no
// entry. A new leader applies its inherited entries before it Leads, and followers need not wait for that.
func (r *Replica) commitLimit() uint64 {
	if r.Dormant() != nil {
		return math.MaxUint64
	}
	return max(r.Applied(), r.leadership.inherited.Load())
}

// LedFor reports whether this replica has led for at least d.
func (r *Replica) LedFor(d time.Duration) bool { return r.leadership.ledFor(d) }

func (l *leadership) ledFor(d time.Duration) bool {
	if l.readyTerm() == 0 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.since) >= d
}

// pace makes a leader send its next heartbeats now, or as soon as the last ones are answered. Raft
// does that to verify its leadership. The result is ignored, because no answer may depend on it:
// see decision 0041.
func (l *leadership) pace() {
	if l.actingTerm() != 0 {
		l.raft.VerifyLeader()
	}
}

// HasCommandOfTerm reports whether this replica has seen a command of the current term committed. A dormant leader proposes none.
func (r *Replica) HasCommandOfTerm() bool { return r.commits.current().Last.Term == r.Term() }
