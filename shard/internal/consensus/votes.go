package consensus

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// If a leader dies during a change of members, the remaining majority can fail to elect a new one. Raft has two such faults:
//
//   - A replica votes only for the voters in its own configuration. That configuration can be old. Then a new member
//     cannot win, even with the longest log. See vouch.
//   - A replica starts no election once its log has its own removal, committed or not. It also refuses to vote for
//     shorter logs. See removesEarly.

// vouch lets a request for a vote pass Raft's check of members, if the candidate's log is ahead of this one. The candidate
// may then know a newer configuration. A removed replica is still refused: replicas that know of its removal are ahead of it.
func vouch(voter *raft.Raft, message any) {
	switch m := message.(type) {
	case *raft.RequestPreVoteRequest:
		presentAsVoter(voter, &m.RPCHeader, position{m.LastLogTerm, m.LastLogIndex})
	case *raft.RequestVoteRequest:
		presentAsVoter(voter, &m.RPCHeader, position{m.LastLogTerm, m.LastLogIndex})
	}
}

// presentAsVoter replaces the candidate's id by that of a known voter. Raft uses the id only for its check. It gives the
// vote to the address.
func presentAsVoter(voter *raft.Raft, candidate *raft.RPCHeader, end position) {
	known := servers(voter, func(s raft.Server) bool { return s.Suffrage == raft.Voter })
	if len(known) > 0 && !hasID(known, raft.ServerID(candidate.ID)) && end.compare(positionOf(voter)) > 0 {
		candidate.ID = []byte(known[0].ID)
	}
}

var errRemovalUncommitted = errors.New("the removal of the replica is not committed yet")

// removesEarly reports whether a request would tell its receiver of its own removal before that is committed.
func removesEarly(request *raft.AppendEntriesRequest, receiver raft.ServerID) bool {
	for _, e := range request.Entries {
		if e.Type == raft.LogConfiguration && e.Term == request.Term && e.Index > request.LeaderCommitIndex &&
			!hasID(raft.DecodeConfiguration(e.Data).Servers, receiver) {
			return true
		}
	}
	return false
}

func hasID(list []raft.Server, id raft.ServerID) bool {
	return slices.ContainsFunc(list, func(s raft.Server) bool { return s.ID == id })
}
