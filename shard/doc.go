// Package shard is a node: it holds replicas of Raft groups, and serves requests.
//
// A [Node] finds the [group] of an operation by its slots. The group's batcher collects writes into
// an entry of the log, and answers each of them when the entry is applied. The local replica
// answers reads. If a read needs the latest value, it first asks the leader how far the log is
// committed.
//
// Group 0 is the meta group. It owns the cluster map, which tells every node which groups it must
// hold.
//
// A Node routes requests, and starts and stops its parts. No part holds the Node: wiring.go gives each what it needs.
//
//	clusterview.go           metagroup.View: the newest cluster map
//	start.go, survey.go      starter: carries out the decisions of internal/formation
//	membership.go, join.go   membership, admission: who is a member, where it listens, and who may join
//	hosting.go               hosting.Manager: opening and closing replicas
//	group.go                 group: one replica, with its members.Changer, splitter and auditor
//	meta.go, manage.go       metagroup.Replica: changes of the map, and their planning
//	read.go, remoteread.go   reader: pipelined reads, and reads at other nodes
//	forward.go               forwarder: requests for and from other nodes
//	admin.go                 admin: cluster operations
//	save.go, restore.go      backups, restores
//	copies.go, child.go      copies.Store, split.Children: copies of a state, and new groups that start from them
//	maintenance.go           maintenance: periodic work
//
// The packages in internal have batching, reservations, two-phase commit, the meta group's state machine, and the diagnosis.
//
// The package opens no sockets. Clients' requests arrive through [Node.Serve], and those of other
// nodes through [Node.HandleCall]. The package reaches other nodes through [Peers].
package shard
