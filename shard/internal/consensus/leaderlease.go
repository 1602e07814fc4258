package consensus

import (
	"context"
	"slices"
	"sync"
	"time"
)

// A leader's lease needs a majority, so the leader first asks only the voters that formed the last one. It asks the rest if these refuse
// or are late. See docs/decisions/0041-fresh-reads-from-memory.md.

// confirmPatience is how long the first voters may take. The last lease outlasts it.
const confirmPatience = leaseTime / 10

// voterCalls has the renewals that each voter's node is asked to confirm.
type voterCalls map[string][]*renewal

// voterReply is the answer to one such call. confirmed is empty if the call has failed.
type voterReply struct {
	node      string
	renewals  []*renewal
	confirmed []bool
}

// askVoters asks for leases of groups that this node leads.
func (h *Host) askVoters(ctx context.Context, renewals []*renewal, asking *sync.WaitGroup) {
	first, rest := planVoterCalls(ctx, renewals)
	replies := make(chan voterReply, len(first)+len(rest))
	late := time.NewTimer(confirmPatience)
	defer late.Stop()
	pending := h.callVoters(ctx, first, replies, asking)
	for overdue := false; ; {
		if overdue || pending == 0 {
			pending += h.callVoters(ctx, rest, replies, asking)
			rest = nil
		}
		if pending == 0 {
			return
		}
		select {
		case reply := <-replies:
			pending--
			reply.count(ctx, asking)
		case <-late.C:
			overdue = true
		}
	}
}

// planVoterCalls begins the renewals. A group with one voter gets its lease at once.
func planVoterCalls(ctx context.Context, renewals []*renewal) (first, rest voterCalls) {
	first = voterCalls{}
	rest = voterCalls{}
	for _, x := range renewals {
		l := x.leases
		x.claim.Term = l.leadership.readyTerm()
		if x.claim.Term == 0 {
			continue
		}
		x.lease.index = l.committedOnDisk()
		l.confirmations.noteOwn(x.claim.Term, l.node, 0) // this replica is one of the majority
		voters := l.voters()
		x.missing = len(voters) / 2
		last := l.confirmers.Load()
		for _, v := range voters {
			switch node := nodeOf(v.ID); {
			case v.ID == l.id:
			case last == nil || slices.Contains(*last, node):
				first[node] = append(first[node], x)
			default:
				rest[node] = append(rest[node], x)
			}
		}
		if len(voters) == 1 {
			x.take(ctx)
		}
	}
	return first, rest
}

// callVoters starts the calls that are still needed, and returns their number.
func (h *Host) callVoters(ctx context.Context, calls voterCalls, replies chan<- voterReply, asking *sync.WaitGroup) (started int) {
	for node, renewals := range calls {
		needed := slices.ContainsFunc(renewals, func(x *renewal) bool { return x.missing > 0 })
		if !needed {
			continue
		}
		started++
		asking.Add(1)
		h.workers.Go(func() {
			defer asking.Done()
			replies <- voterReply{node, renewals, h.cfg.Confirm(ctx, node, claims(renewals))}
		})
	}
	return started
}

// count gives a lease to each replica whose majority this reply completes.
func (reply voterReply) count(ctx context.Context, asking *sync.WaitGroup) {
	for i, confirmed := range reply.confirmed {
		x := reply.renewals[i]
		if !confirmed || x.missing == 0 {
			continue
		}
		x.missing--
		x.confirmers = append(x.confirmers, reply.node)
		if x.missing == 0 && x.leases.leadership.readyTerm() == x.claim.Term {
			x.leases.confirmers.Store(&x.confirmers)
			asking.Go(func() { x.take(ctx) })
		}
	}
}
