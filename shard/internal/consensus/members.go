package consensus

import (
	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/placement"
)

// Members are the replicas of a group.
type Members struct {
	Voters  []placement.Replica
	Readers []placement.Replica // get the log, but do not vote
}

// configuration returns the members in Raft's form. The id of a replica is also its address.
func (m Members) configuration(group uint64) (c raft.Configuration) {
	add := func(suffrage raft.ServerSuffrage, replicas []placement.Replica) {
		for _, r := range replicas {
			id := r.ServerID(group)
			c.Servers = append(c.Servers, raft.Server{Suffrage: suffrage, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
		}
	}
	add(raft.Voter, m.Voters)
	add(raft.Nonvoter, m.Readers)
	return c
}

// nodeOf returns the node of a replica, or "" if id is not valid.
func nodeOf(id raft.ServerID) string {
	node, _, _, _ := placement.ParseServerID(string(id))
	return node
}

func servers(of *raft.Raft, wanted func(raft.Server) bool) (servers []raft.Server) {
	future := of.GetConfiguration()
	if future.Error() != nil { // this version of Raft returns none
		return nil
	}
	for _, s := range future.Configuration().Servers {
		if wanted(s) {
			servers = append(servers, s)
		}
	}
	return servers
}
