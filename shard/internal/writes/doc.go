// Package writes lets the writes of clients into a group's log.
//
//	Writer.Write → checks → the reservations of its keys → group.Propose → the batcher → Raft → the reply
//
// The checks refuse a write at a follower, on a full disk, and in another user's session (writer.go). They refuse a prefix
// lock while it is the turn of the writers that the last one has kept out (prefixlocks.go).
//
// An executor whose transaction has met a conflict reserves its keys before it tries again. Its node's [Reserver] asks the leader
// (reserver.go). Other writes of these keys then queue behind the reservation (reservations.go). Package reserve has the queues.
//
// # Invariants
//
//   - Write never waits for the log, and each write gets exactly one reply.
//   - A part of a transaction over several groups never queues, because it holds locks in other groups.
//   - Reservations only order writes. They are not replicated, and each ends with its lease at the latest.
//
// See docs/decisions/0089-executor.md.
package writes
