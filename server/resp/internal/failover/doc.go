// Package failover sends Redis clients away when their node stops, is cut off or changes its role.
//
// Redis closes connections in these cases. Job libraries reconnect after that, but their workers exit on an error reply. So a blocked
// command is dismissed: its connection closes without a reply. Other connections are disconnected after their replies.
//
// [Controller.FollowRole] asks package replication what has changed, and acts on it (controller.go):
//
//   - Cut off: blocked commands are dismissed. A standalone node also disconnects the clients that can find another node.
//   - Demoted: all clients of the plain port are disconnected.
//   - Promoted: a standalone node disconnects the clients that know it as a replica.
//
// A command blocks only while two gates are open, that of its port and that of its connection (gates.go). [Client.MayBlock] gives it a
// context that ends when one of them closes.
//
// # Invariants
//
//   - A gate closes before its connections are disconnected, so no blocked command holds them open.
//   - After a demotion or promotion, a client that has just popped a job has a moment to register it.
//   - No command begins to block while the node is cut off, or after it has begun to stop.
//   - A demotion or promotion does not affect the cluster port. Its clients get MOVED.
//
// See docs/decisions/0091-sentinel.md.
package failover
