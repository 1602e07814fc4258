// Package router decides who serves a request, by the class of its operation:
//
//   - A read goes to package reads, a write to package writes, if this node has a replica of the group.
//   - A transaction over several groups goes to a coordinator (coordination.go).
//   - A cluster operation goes to package admin.
//   - A request of a client that does not reach the leader goes there through this node (relay.go).
//
// # Invariants
//
//   - No method blocks. A request that must wait gets a goroutine, and their number is bounded.
//   - Each request gets exactly one reply. If another node must serve it, the error names that node.
//   - The fence of an untrusted sender is checked before its write is proposed (fence.go).
package router
