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
// See docs/decisions/0012-sessions.md.
package sessions
