// Package peercall has the calls between nodes: their numbers, their encoding, and the client that sends them.
//
// A call is one byte for its [Kind], and a body. It takes this way:
//
//	Client.Ask → Network → the other node's handler (shard/rpc.go) → Answer → the part that owns the kind
//
// Most bodies are MessagePack documents, which the owning package declares. Reads need some calls so often that these have a binary
// form: claims of leadership (claims.go), and lists of requests and results (results.go). replicas.go has the questions that data groups
// and the meta group both ask about another node's replica.
//
// # Invariants
//
//   - The number and the encoding of a call never change, since nodes of different releases share a cluster.
//   - An older node refuses a new kind. So a new kind needs a feature level.
//   - A failed change has an unknown outcome, unless the network knows that nobody has handled the call (errors.go).
//
// See docs/decisions/0029-peer-port.md.
package peercall
