package consensus

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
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

// readLeases decides whether this replica may answer a read with the latest state. It gets and grants leases (renewal.go), confirms
// leaders (confirmations.go), and finds the read index for reads without a lease (readindex.go). Any goroutine may use it.
type readLeases struct {
	*instance
	leadership *leadership
	holders    *holders               // the leases that this replica has granted; a holder is noted before its index is chosen
	isCold     func(node string) bool // never nil
	askIndex   func(ctx context.Context, leader string) (uint64, error)

	own           proofs                   // this replica's lease; the state has reached its index
	readAt        atomic.Int64             // when a read last needed a lease, in Unix ns; it lags by up to leaseTime/8
	renewed       atomic.Int64             // when a lease was last asked for, in Unix ns
	confirmers    atomic.Pointer[[]string] // the other nodes in the majority of its last lease as leader, or nil
	confirmations confirmations            // each one is noted before this replica gives it

	rounds    *tasks.Rounds[func(index uint64, err error)] // reads that wait for the read index; a round begins after its reads
	freshness *freshness                                   // for reads that accept a bounded age
}

func newReadLeases(in *instance, leadership *leadership, holders *holders, c Config, opened time.Time) *readLeases {
	l := &readLeases{
		instance:      in,
		leadership:    leadership,
		holders:       holders,
		isCold:        c.IsCold,
		askIndex:      c.AskIndex,
		confirmations: confirmations{older: opened}, // before a restart it may have confirmed any term
	}
	if l.isCold == nil {
		l.isCold = func(string) bool { return false }
	}
	l.freshness = newFreshness(in.machine, in.log, l.leadersIndex)
	l.rounds = tasks.NewRounds(l.readRound)
	return l
}

func (l *readLeases) close() {
	l.freshness.rounds.Close()
	l.rounds.Close()
}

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
	return r.leases.use(now)
}

// use notes a read, and returns the lease for it. It starts a renewal if one is due.
func (l *readLeases) use(now time.Time) (index uint64, ok bool) {
	lease := l.own.last()
	last := time.Duration(now.UnixNano() - l.readAt.Load()).Abs() // the system clock may be set back
	if last > leaseTime/8 {                                       // more often would cost the processors
		l.readAt.Store(now.UnixNano())
		if l.leadership.readyTerm() != 0 {
			l.host.wantLeases()
		}
	}
	age := lease.age(now)
	switch {
	case age <= leaseTime/2:
	case age <= leaseTime, last > leaseTime/8 && last <= leaseTime: // one read alone is no reason to slow down writes
		l.renew(now)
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
	r.leases.own.drop()
	return true
}
