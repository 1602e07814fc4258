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
//
// # The two modes
//
// The modes are caller.Dial and caller.Within:
//
//   - used by: caller.Dial the Go client; caller.Within fronts and coordinators.
//   - asks first: caller.Dial the presumed leader; caller.Within its own node.
//   - an unknown outcome: caller.Dial has a ticket; caller.Within has none.
//   - without room for a session: caller.Dial refuses writes, except deletes; caller.Within writes at most once.
//
// Within a node, a call needs a goroutine only if it must wait or ask elsewhere.
//
// # The fallback of available reads
//
//   - transport/caller implements available for the Go client and for all fronts. It sends a fresh read, and after 0.5 s a local one. So
//     the level works with older nodes, and when the node that was asked hangs.
//   - After a failed read, the caller probes all groups in the background. Reads skip the first step for a group that has not answered for
//     0.1 s. An answered probe or a successful write ends that.
//   - From feature level 42 on, the second read has its own number in the protocol, so that replicas can count it.
//
// # The waits of a write
//
// These are the places where a write waits, and why it overtakes nothing:
//
//   - in the socket of a stalled node: The check follows.
//   - for memory, a login, CLIENT PAUSE, or its client to read replies: The check follows.
//   - behind earlier commands of its connection, or in the overload queue: The check follows.
//   - for the next shared series: The check follows, for each client in it.
//   - in the executor: its queues, reads, reservations and repeated runs: The check of the commit follows.
//   - for a session, a leader, a locked key or a new map: The check of the next attempt follows.
//   - for the other groups of a transaction, or for its staged pieces: The check of Decide, or of the last entry, follows.
//   - on its way to the leader, or in the leader's socket: The call has a deadline.
//   - at a leader that runs a whole script, or coordinates a transaction: The sender checks every 10 ms, and then aborts it. A script that
//     has waited for 0.3 s goes back to its sender.
//   - at the leader: behind a reservation, for its due time, in the batcher, in Raft: Later writes of its keys queue behind it.
//
// # How a close counts as a timeout
//
//   - A close after 80 ms of silence is a timeout.
//   - Bytes may arrive until the close: further commands, the goodbye of TLS, or the rest of a value that the node had stopped reading. The
//     close is then a timeout if the node had kept the client waiting for 250 ms more than its previous reply took. So a bulk load on a
//     slow disk is served.
//   - A connection that the node closes counts as given up.
//
// A connection that was answered in the last 25 ms needs no system call. Without TCP_INFO, a timer looks for the close 25 ms after a read.
package caller
