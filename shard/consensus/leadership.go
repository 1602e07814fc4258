package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// This file tracks who leads a group, and since when this replica may act as its leader.

// observe gets events from Raft. It must not block.
func (r *Replica) observe(o *raft.Observation) bool {
	switch o.Data.(type) {
	case raft.RaftState, raft.LeaderObservation:
		r.look.Send()
	case raft.ResumedHeartbeatObservation:
		r.nudge()
	}
	return false // nobody else wants it
}

// watch follows the replica's role, and prepares it to lead when it has won an election. maintain
// makes it look again if it could not take over.
func (r *Replica) watch() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.look:
		}
		if notify := r.host.cfg.LeaderChanged; notify != nil {
			notify()
		}
		term, leads := r.leads()
		switch {
		case !leads:
			if was := r.ready.Swap(0); was != 0 {
				r.log.Info("this node no longer leads the group", "term", was)
			}
		case r.ready.Load() != term:
			r.takeOver(term)
		}
		r.newLeaderContext().end()
	}
}

// leaderContext is a context that ends when the replica learns of another leader.
type leaderContext struct {
	context.Context
	end context.CancelFunc
}

// newLeaderContext replaces the context, and returns the old one.
func (r *Replica) newLeaderContext() *leaderContext {
	next := new(leaderContext)
	next.Context, next.end = context.WithCancel(r.ctx)
	return r.known.Swap(next)
}

// LeaderContext returns a context that ends when this replica learns of another leader.
func (r *Replica) LeaderContext() context.Context { return r.known.Load() }

// takeOver proposes the first entry of a new term. When it is applied, all entries of earlier terms
// are applied too.
func (r *Replica) takeOver(term uint64) {
	r.ready.Store(0)
	r.holders.lead(term)
	if r.Dormant() != nil {
		return
	}
	r.ownTerms.begin(term)
	r.calls.Start(func() { r.inherit(term) })
	first := r.Do(r.ctx, r.first())
	if first.Err != nil {
		r.log.Debug("could not take over", "term", term, "err", first.Err)
		return
	}
	if now, leads := r.leads(); !leads || now != term {
		return
	}
	r.mu.Lock()
	r.since = time.Now()
	r.mu.Unlock()
	r.ready.Store(term)
	r.announcer.committed(entryID{first.Index, term})
	r.log.Info("this node leads the group", "term", term)
}

// committed gets the last entry of each batch that was applied. If this replica leads, the entry is
// committed.
func (r *Replica) committed(e entryID) {
	if r.ready.Load() == e.term {
		r.announcer.committed(e)
	}
}

// readyTerm returns the term in which this replica may act as leader, or 0.
func (r *Replica) readyTerm() uint64 {
	term := r.ready.Load()
	if term == 0 || r.raft.State() != raft.Leader || r.raft.CurrentTerm() != term {
		return 0
	}
	return term
}

// Leads reports whether this replica may act as the group's leader.
func (r *Replica) Leads() bool { return r.readyTerm() != 0 }

// LedFor reports whether this replica has led for at least d.
func (r *Replica) LedFor(d time.Duration) bool {
	if r.readyTerm() == 0 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.since) >= d
}

// Leader returns the node that leads, as far as this replica knows, or "".
func (r *Replica) Leader() string { return r.leader() }

// Term returns the current term.
func (r *Replica) Term() uint64 { return r.term() }

// pace makes a leader send its next heartbeats now, or as soon as the last ones are answered. Raft
// does that to verify its leadership. The result is ignored, because no answer may depend on it:
// see decision 0041.
func (r *Replica) pace() {
	if r.actingTerm() != 0 {
		r.raft.VerifyLeader()
	}
}

// HasCommandOfTerm reports whether this replica has seen a command of the current term committed. A dormant leader proposes none.
func (r *Replica) HasCommandOfTerm() bool { return r.commits.current().Last.Term == r.Term() }
