package members

import (
	"slices"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// step is one change of Raft's configuration, or the wait for one.
type step struct {
	do      stepKind
	replica placement.Replica
}

type stepKind int

const (
	stepNone  stepKind = iota
	stepAdmit          // make the replica a member without a vote
	stepAwait          // wait until it has caught up
	stepVote           // give it a vote
	stepLeave          // hand over the leadership: the leader itself is to go
	stepExpel          // remove the replica
	stepEnd            // tell the meta group that the change is done
)

var stepNames = [...]string{
	stepNone: "none", stepAdmit: "admit", stepAwait: "await", stepVote: "vote", stepLeave: "hand over", stepExpel: "expel", stepEnd: "end",
}

// difference returns a replica that a group should get, and one that it should lose. Both can be nil. Beside the group's change,
// these are the remains of a change that was aborted halfway. A reader with a vote is one that the group should lose: it comes
// back without.
//
// A node never has two replicas of a group. So one that is left on the node of add goes first. As this must wait while the
// group needs it, replicas on other nodes are added before.
func difference(g placement.Group, members []consensus.Member) (add, drop *placement.Replica) {
	member := func(r placement.Replica, votes bool) bool {
		return slices.ContainsFunc(members, func(m consensus.Member) bool { return m.Replica == r && (m.Votes || !votes) })
	}
	var leaves placement.Replica
	if c := g.Change; c != nil {
		if c.Add.Node != "" {
			add = &c.Add
		}
		if c.Drop != nil {
			leaves = *c.Drop
		}
	}
	free := func(r placement.Replica) bool {
		return !slices.ContainsFunc(members, func(m consensus.Member) bool {
			return m.Votes && m.Node == r.Node && m.Replica != r && m.Replica != leaves
		})
	}
	all := g.Members()
	for i, r := range all {
		if !member(r, !IsReader(g, r)) && r != leaves && (add == nil || !free(*add) && free(r)) {
			add = &all[i]
		}
	}
	if member(leaves, false) {
		drop = &leaves
	}
	for i := range members {
		m := &members[i]
		stays := slices.Contains(g.Replicas, m.Replica) || IsReader(g, m.Replica) && !m.Votes
		left := !stays && (add == nil || *add != m.Replica)
		if left && (drop == nil || add != nil && add.Node == m.Node) {
			drop = &m.Replica
		}
	}
	return add, drop
}

// IsReader reports whether a replica is a reader of a group, or is to become one.
func IsReader(g placement.Group, r placement.Replica) bool {
	if c := g.Change; c != nil && c.Add == r {
		return c.Reader
	}
	return slices.Contains(g.Readers, r)
}

// nextStep returns the next step by which a group gets the replica add and loses drop. caughtUp tells whether add has caught up,
// and alive whether drop can still vote.
//
// A living replica goes after its successor has a vote, a dead one before: otherwise the group could lose its majority.
func nextStep(g placement.Group, members []consensus.Member, self string, caughtUp, alive bool) step {
	add, drop := difference(g, members)
	isMember := false
	votes := false
	for _, m := range members {
		if add != nil && m.Replica == *add {
			isMember = true
			votes = m.Votes
		}
	}
	switch {
	case add != nil && drop != nil && drop.Node == add.Node: // a node never has two replicas of a group
	case add == nil || votes:
	case !isMember:
		return step{stepAdmit, *add}
	case !caughtUp:
		return step{stepAwait, *add}
	case IsReader(g, *add): // its vote never comes
	case drop == nil || alive:
		return step{stepVote, *add}
	}
	switch {
	case drop != nil && drop.Node == self:
		return step{stepLeave, *drop}
	case drop != nil:
		return step{stepExpel, *drop}
	case g.Change != nil:
		return step{stepEnd, g.Change.Add}
	}
	return step{}
}
