package consensus

import (
	"context"
	"sync"
	"time"
)

// The replicas of a node renew their leases together. So they are due together again, and one or two
// questions to each other node do for any number of groups.

// Claim says that a node's replica of a group is in a term.
type Claim struct{ Group, Term uint64 }

// renewal is a lease that a replica is about to get.
type renewal struct {
	leases *readLeases
	claim  Claim
	lease  proof

	// If the replica leads:
	missing    int      // confirmations
	confirmers []string // the nodes that have given one
}

// renew gets a lease in the background, for this replica and for all others here that use theirs.
func (l *readLeases) renew(now time.Time) {
	if !l.renews(now) {
		return
	}
	due := []*readLeases{l}
	for _, other := range l.host.replicas.all() {
		if other.leases.inUse(now) && other.leases.renews(now) {
			due = append(due, other.leases)
		}
	}
	l.host.work.Start(func() { l.host.getLeases(due) })
}

// renews reports whether the caller has to ask for a lease. Nobody else has done so lately.
func (l *readLeases) renews(now time.Time) bool {
	last := l.renewed.Load()
	return time.Duration(now.UnixNano()-last).Abs() > leaseTime/8 && l.renewed.CompareAndSwap(last, now.UnixNano())
}

// inUse reports whether this replica has a lease, not a new one, and is read from.
func (l *readLeases) inUse(now time.Time) bool {
	age := l.own.last().age(now)
	return age > leaseTime/4 && age <= leaseTime && time.Duration(now.UnixNano()-l.readAt.Load()).Abs() < leaseTime
}

func (h *Host) getLeases(due []*readLeases) {
	ctx, cancel := context.WithTimeout(h.ctx, leaseTime)
	defer cancel()
	byLeader := map[string][]*renewal{}
	for _, l := range due {
		x := &renewal{leases: l, claim: Claim{Group: l.group}, lease: l.own.begin()}
		leader := l.Leader()
		byLeader[leader] = append(byLeader[leader], x)
	}
	var asking sync.WaitGroup
	for leader, renewals := range byLeader {
		switch leader {
		case "":
		case h.cfg.Node:
			asking.Go(func() { h.askVoters(ctx, renewals, &asking) })
		default:
			asking.Go(func() { h.askLeader(ctx, leader, renewals, &asking) })
		}
	}
	asking.Wait()
}

// askLeader asks for leases of groups that another node leads.
func (h *Host) askLeader(ctx context.Context, leader string, renewals []*renewal, asking *sync.WaitGroup) {
	for _, x := range renewals {
		x.claim.Term = x.leases.vouch()
	}
	for i, index := range h.cfg.Lease(ctx, leader, claims(renewals)) {
		if x := renewals[i]; index != 0 {
			x.lease.index = index
			asking.Go(func() { x.take(ctx) })
		}
	}
}

func claims(renewals []*renewal) []Claim {
	claims := make([]Claim, len(renewals))
	for i, x := range renewals {
		claims[i] = x.claim
	}
	return claims
}

// take gives the replica its lease when its state has reached the index.
func (x *renewal) take(ctx context.Context) {
	if x.leases.machine.Wait(ctx, x.lease.index) == nil {
		x.leases.own.prove(x.lease)
	}
}

// GrantLeases gives leases to the replicas of another node that make claims. Their state must reach the
// index that each gets. 0 says that a replica gets none. The leases end when that node ends its quiet
// connection, see [Host.Farewell].
func (h *Host) GrantLeases(ctx context.Context, node string, claims []Claim, quiet uint64) []uint64 {
	ctx, cancel := context.WithTimeout(ctx, leaseTime/4) // the others wait for the slowest
	defer cancel()
	indexes := make([]uint64, len(claims))
	var granting sync.WaitGroup
	for i, c := range claims {
		if r := h.replicas.of(c.Group); r != nil {
			granting.Go(func() { indexes[i] = r.leases.grant(ctx, node, c.Term, quiet) })
		}
	}
	granting.Wait()
	return indexes
}

func (l *readLeases) grant(ctx context.Context, node string, term, quiet uint64) uint64 {
	lags, probe := l.holders.laggards.check(node)
	if probe {
		l.nudge()
	}
	if lags {
		return 0
	}
	ready := l.leadership.readyTerm()
	if ready == 0 || !l.holders.grant(ready, node, quiet) || l.leadership.changing.Load() > 0 {
		return 0
	}
	index, err := l.readIndexFor(ctx, node, term)
	if err != nil || l.leadership.readyTerm() != ready {
		return 0
	}
	return index
}
