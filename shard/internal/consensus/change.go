package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

// A leader changes the members of its group one at a time. Leases follow the members:
//
//   - A replica is removed only when it has no lease, since the leader does not wait for it afterwards.
//   - A leader changes nothing until all leases of older leaders have ended, and there is as much time between two
//     changes. So a majority of the members at any time, and one of those when a lease began, have a member in
//     common. By that a new leader learns of the older leader that gave the lease.
//   - While a change is not committed, nobody gets a lease: the next leader may not know the new member, and would not
//     wait for it.
//
// A voter is removed only if most of those that stay confirm the leader. Otherwise the group could not go on without it.

// ErrTooSoon means that the group got a leader or another member a moment ago.
var ErrTooSoon = errors.New("the group has just got another leader or another member")

// Member is a replica in the newest configuration of a group.
type Member struct {
	placement.Replica
	Votes bool
}

// Members returns all replicas of the group, by its newest configuration.
func (r *Replica) Members() (all []Member) {
	for _, s := range servers(r.raft, func(raft.Server) bool { return true }) {
		if node, _, generation, err := placement.ParseServerID(string(s.ID)); err == nil {
			all = append(all, Member{placement.Replica{Node: node, Generation: generation}, s.Suffrage == raft.Voter})
		}
	}
	return all
}

// Admit makes a replica a member of the group that this one leads, with or without a vote.
func (r *Replica) Admit(ctx context.Context, m Member) error {
	id := m.ServerID(r.group)
	r.holders.admit(raft.ServerID(id))
	return r.leadership.changeMembers(ctx, func(previous uint64) raft.IndexFuture {
		if m.Votes {
			return r.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), previous, WriteTimeout)
		}
		return r.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), previous, WriteTimeout)
	})
}

// Expel takes a replica out of the group that this one leads. A leader cannot expel itself.
func (r *Replica) Expel(ctx context.Context, p placement.Replica) error {
	id := raft.ServerID(p.ServerID(r.group))
	if id == r.id {
		return errors.New("a leader must hand over before it leaves the group")
	}
	stay := slices.DeleteFunc(r.voters(), func(s raft.Server) bool { return s.ID == id })
	asking, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	if err := r.confirmedBy(asking, stay, r.leadership.readyTerm()); err != nil {
		return fmt.Errorf("the group needs %s now: %w", id, err)
	}
	r.holders.bar(id)
	err := r.leadership.changeMembers(ctx, func(previous uint64) raft.IndexFuture { return r.raft.RemoveServer(id, previous, WriteTimeout) })
	if err == nil {
		r.logs.transfers.end(id)
		r.holders.forget()
	}
	return err
}

func (l *leadership) changeMembers(ctx context.Context, change func(previous uint64) raft.IndexFuture) error {
	l.mu.Lock()
	early := time.Since(l.membersChanged) < leaseWait
	l.mu.Unlock()
	if early || !l.ledFor(leaseWait) {
		return ErrTooSoon
	}
	members := l.raft.GetConfiguration()
	failed, err := tasks.Await(ctx, &l.calls, func() error {
		isOnly := l.changing.CompareAndSwap(0, 1)
		if !isOnly { // Raft may take the last change for committed before this disk has it
			return ErrTooSoon
		}
		defer l.changing.Add(-1)
		return errors.Join(members.Error(), change(members.Index()).Error())
	})
	l.mu.Lock()
	l.membersChanged = time.Now()
	l.mu.Unlock()
	return errors.Join(failed, err)
}

// nearEnd is how many entries a replica may lack when it gets a vote.
const nearEnd = 256

// Settle reports whether a replica that joins has caught up with its leader, whose log ends at an index. The replica may lack
// the newest entries, but none that the leader had at the last call: a few entries can have most of the state. Then Settle
// records that the replica has history, so it can get a vote.
func (r *Replica) Settle(end uint64) (bool, error) {
	before, applied := r.settling.Swap(end), r.Reached()
	if applied == 0 || applied < end && (before == 0 || applied < before || applied+nearEnd < end) {
		return false, nil
	}
	_, _, generation, err := placement.ParseServerID(string(r.id))
	if err == nil {
		err = r.host.cfg.Store.MarkBorn(r.group, generation)
	}
	return err == nil, err
}
