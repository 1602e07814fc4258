// Package shard is a node: it holds replicas of Raft groups, and serves requests.
//
// A [Node] is a facade. It creates its parts (wiring.go), starts them (start.go), and passes work to them. No part holds the Node.
//
//   - Clients' requests arrive at [Node.Serve]. router.go finds the group of their keys.
//   - Other nodes' calls arrive at [Node.HandleCall], in rpc.go.
//   - Each new cluster map makes the node open and close replicas. The map belongs to group 0, the meta group.
//
// Each mechanism has a folder in internal, which begins with a doc.go. docs/internals/architecture.md lists them.
//
// The package opens no sockets. It reaches other nodes through [Peers].
package shard
