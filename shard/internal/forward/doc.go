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
//
// # Routing and write batches
//
// A request goes straight to its leader (shard/internal/routing/leaders.go). A replica knows its own leader, and leaders announce
// themselves to all other nodes. Calls in flight start again when a successor is known, a write no sooner than 100 ms after it was sent. A
// node asks other replicas only while it knows no leader.
//
// A goroutine and timers for each forwarded write would cost too much CPU. Forwarded writes for one group share a call, a write batch
// (shard/internal/forward/batch.go). It leaves once the ready connections have been read, without a timer. Writes over 64 KiB or without a
// session go alone.
//
// A node waits 100 ms for the answer, or up to 2 s longer while the leader stays the same. If none comes, or the results exceed 1 MiB,
// unanswered writes are repeated one by one. Their sessions make that safe.
//
// See docs/decisions/0090-order-of-pipelines.md.
package forward
