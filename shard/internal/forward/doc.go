// Package forward sends requests to other nodes, and serves the requests that they send.
//
//	Forwarder.Forward → one call → Forwarder.ServeCall → the other node's router
//	Forwarder.AddToBatch → a shared call → Forwarder.ServeBatch → the other node's router
//
// Writes for one group that arrive together share a call, a write batch (batch.go). So a write needs no goroutine and no timer at either
// node. Package transport/caller chooses the node, and retries.
//
// # Invariants
//
//   - A forwarded request is never forwarded again.
//   - A client's write is refused if it arrives late, see peercall.Client.CallPromptly.
//   - A write without an answer has an unknown outcome, unless it was certainly not delivered.
//   - At most [MaxCalls] calls are served at once. Reads that wait for a change have a bound of their own.
//   - A forwarded read reserves the memory of a long answer first (memory.go).
//
// See docs/decisions/0090-order-of-pipelines.md.
package forward
