package consensus

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Raft refuses its vote to a candidate that is no voter in its own configuration. But that configuration can be old. If
// the leader dies while a replica still lacks a change, then a majority can be left that never elects anybody. The new
// member has the longest log, and does not get the vote of the replica that is behind.

// vouch lets a request for a vote pass Raft's check of members, if the candidate's log is ahead of this one. The candidate
// may then know a newer configuration. A removed replica is behind those that know of its removal, so they still refuse it.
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
	isCandidate := func(s raft.Server) bool { return s.ID == raft.ServerID(candidate.ID) }
	if len(known) > 0 && !slices.ContainsFunc(known, isCandidate) && end.compare(positionOf(voter)) > 0 {
		candidate.ID = []byte(known[0].ID)
	}
}
