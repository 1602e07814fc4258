package metagroup

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// voterStep is one change of the meta group's members.
type voterStep struct {
	do      voterAction
	replica placement.Replica
}

type voterAction int

const (
	voterNone  voterAction = iota
	voterAdmit             // make the replica a member without a vote
	voterVote              // give it a vote
	voterLeave             // hand over the leadership: the leader itself must go
	voterExpel             // remove the replica
)

// arrangeVoters makes one step towards the members that the meta group should have: all nodes get the map, and some vote.
func (m *Replica) arrangeVoters(ctx context.Context) {
	cluster := *m.Map()
	members := m.Raft.Members()
	next := nextVoterStep(cluster, members, m.Self.ID, m.Peers.Reaches)
	var err error
	switch next.do {
	case voterAdmit:
		err = m.Raft.Admit(ctx, consensus.Member{Replica: next.replica})
	case voterVote:
		if m.Peers.HasCaughtUp(ctx, next.replica, peercall.CatchUpQuestion{Group: meta.Group, Generation: next.replica.Generation, End: m.Raft.Applied()}) {
			err = m.Raft.Admit(ctx, consensus.Member{Replica: next.replica, Votes: true})
		}
	case voterExpel:
		err = m.Raft.Expel(ctx, next.replica)
	case voterLeave:
		err = m.HandOver(ctx)
	case voterNone:
		if voters := m.Raft.Voters(); len(voters) > 0 && !slices.Equal(slices.Sorted(slices.Values(voters)), cluster.Voters()) {
			slices.Sort(voters)
			err = asError(m.Propose(ctx, meta.Command{Voters: voters}).Err())
		}
	}
	if err != nil {
		m.Log.Debug("the members of the meta group cannot change now", "err", err)
	}
}

// wantedVoters returns how many nodes should vote in the meta group. Each majority needs a data node, since a witness must not lead.
func wantedVoters(cluster placement.Map) int {
	data := 0
	witnesses := 0
	for _, node := range cluster.Nodes {
		switch {
		case node.State != placement.Member:
		case node.Witness:
			witnesses++
		default:
			data++
		}
	}
	return placement.VotersOf(data + min(witnesses, max(data-1, 1)))
}

// nextVoterStep returns the next change of the meta group's members.
func nextVoterStep(cluster placement.Map, members []consensus.Member, self string, reachable func(node string) bool) voterStep {
	var missing, spare []placement.Replica // not members yet; without a vote, and fit for one
	voting := 0
	for _, node := range cluster.Nodes {
		if node.State == placement.Lost {
			continue
		}
		r := placement.Replica{Node: node.ID, Generation: max(node.Joined, meta.FirstGeneration)}
		i := slices.IndexFunc(members, func(m consensus.Member) bool { return m.Replica == r })
		stays := node.State == placement.Member
		switch {
		case i < 0:
			missing = append(missing, r)
		case members[i].Votes && stays:
			voting++
		case !members[i].Votes && stays && reachable(node.ID):
			spare = append(spare, r)
		}
	}
	for _, m := range members {
		if node, known := cluster.Node(m.Node); !known || node.State == placement.Lost || m.Generation != max(node.Joined, meta.FirstGeneration) {
			return voterStep{voterExpel, m.Replica}
		}
	}
	want := wantedVoters(cluster)
	if want == 2 && voting == 1 { // two of two would be needed
		want = 1
	}
	domains := newVoterDomains(cluster, members)
	witnesses := domains.witnesses()
	if 2*(len(witnesses)+1) > want { // one more would not be a minority
		spare = slices.DeleteFunc(spare, func(r placement.Replica) bool { return cluster.Nodes.IsWitness(r.Node) })
	}
	tooManyWitnesses := 2*len(witnesses) > want
	witnesses = slices.DeleteFunc(witnesses, func(r placement.Replica) bool { return r.Node == self })
	switch {
	case len(missing) > 0:
		return voterStep{voterAdmit, missing[0]}
	case voting < want && len(spare) > 0:
		return voterStep{voterVote, spare[0]}
	case voting == want && tooManyWitnesses && len(spare) > 0:
		return voterStep{voterVote, spare[0]}
	case voting > want && tooManyWitnesses && len(witnesses) > 0:
		return voterStep{voterExpel, slices.MaxFunc(witnesses, domains.compare)}
	case voting > want:
		return voterStep{voterExpel, domains.surplus(self)} // it comes back without a vote
	}
	for _, m := range members { // a node that leaves gives up its vote, and then still gets the map
		if node, _ := cluster.Node(m.Node); m.Votes && node.State == placement.Leaving && voting > 0 {
			if m.Node == self {
				return voterStep{voterLeave, m.Replica}
			}
			return voterStep{voterExpel, m.Replica}
		}
	}
	next, found := domains.inBetterZone(spare, reachable)
	if !found {
		next, found = domains.onBetterMachine(spare, reachable, self)
	}
	if found {
		return voterStep{voterVote, next}
	}
	return voterStep{}
}
