package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// A lease lets a replica answer reads with the latest state, from its own memory and without asking
// anybody. It is a proof, see freshness, that is younger than leaseTime. While it lasts, the
// replica has the entry of every write that somebody may have seen, see holders. The caller must
// still make sure that the state shows the entries that change what is read.

const (
	// leaseTime is how long a lease lasts after the replica has asked for it.
	leaseTime = 100 * time.Millisecond
	// leaseWait is how long a leader waits for a holder that does not answer. So clocks of two
	// nodes may differ by 5 % in their speed. Their times may differ by any amount.
	leaseWait = leaseTime * 105 / 100
)

// Leased reports whether this replica has a lease at the time now, which must be after the reads
// began. The state must also have reached index. If reads are frequent, Leased asks for a lease in
// the background, and renews it. A leader does so after a single read, see keeper.go.
//
// After a start, a replica has no lease before it is CaughtUp: it has not noted what the entries of its old
// log change.
func (r *Replica) Leased(now time.Time) (index uint64, ok bool) {
	if !r.CaughtUp() {
		return 0, false
	}
	lease, last := r.leases.last(), time.Duration(now.UnixNano()-r.readAt.Load()).Abs() // the system clock may be set back
	if last > leaseTime/8 {                                                             // more often would cost the processors
		r.readAt.Store(now.UnixNano())
		if r.Leads() {
			r.KeepLeases()
		}
	}
	age := lease.age(now)
	switch {
	case age <= leaseTime/2:
	case age <= leaseTime, last > leaseTime/8 && last <= leaseTime: // one read alone is no reason to slow down writes
		r.renewLeases(now)
	}
	return lease.index, age <= leaseTime
}

// recall asks a replica that makes this leader wait to return its lease.
func (r *Replica) recall(id raft.ServerID, term uint64, grants int) {
	r.calls.Start(func() {
		ctx, cancel := context.WithTimeout(r.ctx, leaseWait)
		defer cancel()
		if r.host.cfg.Recall(ctx, nodeOf(id), r.group, term) {
			r.holders.returned(id, term, grants)
		}
	})
}

// ReturnLease makes the replica here drop its lease, and all that it has asked for and not yet got. It
// returns false if the replica is not in this term. Then an older leader could still give it one.
func (h *Host) ReturnLease(group, term uint64) bool {
	r := h.replicas.of(group)
	if r == nil || r.Term() != term {
		return false
	}
	r.leases.drop()
	return true
}
