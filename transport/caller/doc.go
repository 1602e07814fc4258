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
// A call without an error was done. Otherwise the error's kind says whether nothing happened, or
// whether the outcome is unknown. See docs/decisions/0012-sessions.md.
package caller
