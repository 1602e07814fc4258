// Package sessions holds the sessions of a group, with which it applies each write once.
//
// A client numbers its writes within a session. The state machine takes each write this way (once.go in package raftfsm):
//
//	Table.Get → Table.Use → Session.Answer, for a repeat
//	                      → apply the write → Table.Keep
//
// [Table.Use] extends the session, and drops the answers that the client has acknowledged. A session leaves the table when it is closed,
// some time after it has expired, or when others need its room (evict.go). A snapshot has one block per session (block.go).
//
// The table has no clock, lock or limit of bytes. Its caller passes the group's time, and makes room first.
//
// # Invariants
//
//   - An answer never changes. It stays until it is acknowledged, or its session leaves the table.
//   - No id is used twice.
//   - [Table.Bytes] and [Table.Digest] are the sums over all sessions, after each call.
//   - Each choice of a session breaks ties by id, so all replicas choose the same one.
//   - A session of a node never ends to make room.
//
// # The rules of sessions
//
//   - Answers to plain sets are kept too, so a late repeat cannot overwrite a newer value.
//   - Many numbers can be in flight, in any order.
//   - Sessions expire by group time, so all replicas agree. A write in an ended session does nothing.
//   - At the limits, the user or address with the most sessions loses some. The nodes' own sessions stay.
//   - Some refusals are not kept: a locked key, too many answers, no room for the answer, and an invalid write that never reached the log.
//     They prove nothing about earlier attempts.
//
// See docs/decisions/0012-sessions.md.
package sessions
