// Package shard is a node: it holds replicas of Raft groups, and serves requests.
//
// A [Node] creates its parts (wiring.go), starts them (start.go), and hands them out. No part holds the Node.
//
//   - Clients' requests arrive at the [Front]. Package router finds the group of their keys.
//   - Other nodes' calls arrive at the [PeerHandler], in rpc.go.
//   - Each new cluster map makes the node open and close replicas (followmap.go). The map belongs to group 0, the meta group.
//   - [Shutdown] hands the node's work to others before it is closed.
//
// Each mechanism has a folder in internal, which begins with a doc.go. docs/internals/architecture.md lists them.
//
// The package opens no sockets. It reaches other nodes through [Peers].
//
// # Invariants
//
//   - Before Start has opened the meta group, a node refuses requests without any effect.
//   - A node saves a cluster map before it opens the replicas in it, or checks that it may do without.
//   - Below compat.Oldest, it opens only the meta group.
package shard
