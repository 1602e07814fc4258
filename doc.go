// Package ringraft is the root of Ringraft, a Redis-compatible cache that is replicated with Raft. It has no code.
//
// Programs use a cluster with [github.com/ringraft/ringraft/client], and embed a node with [github.com/ringraft/ringraft/server].
// The server and command line are in cmd/ringraft.
package ringraft
