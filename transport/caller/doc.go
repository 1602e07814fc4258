// Package caller is the one way to send operations to a cluster. The Go client and all fronts use
// it.
//
// A [Caller] brings an operation to its outcome:
//
//	operation ─▶ group, by the cluster map ─▶ number in a session ─▶ node ─▶ answer
//	                ▲                                                         │
//	                └── another node, a newer map, a new session, a pause ◀───┘ no outcome yet
//
// So its users have no retry logic. They translate requests into operations, and results into
// answers.
//
// A client that does not reach a leader asks another node to relay its requests (detour.go, silence.go).
//
// A call without an error was done. Otherwise the error's kind says whether nothing happened, or
// whether the outcome is unknown. See docs/decisions/0012-sessions.md.
//
// # Invariants
//
//   - A write is sent again only if that is harmless: it has a number in a session, or had no effect, or is repeatable.
//   - The epoch of the map by which a caller routes never falls.
//   - A client sends no operation on keys to a cluster below compat.Oldest.
package caller
