// Package admin serves cluster operations.
//
//	Server.Serve → the operation's case in server.go → checks → a command for the meta group → the wait for other nodes → the reply
//
// nodes.go has drains, recoveries and upgrades, users.go has users and invitations, and transfer.go moves leaders. Backups and restores
// go to package backup. propagation.go decides for which nodes a change waits.
//
// # Invariants
//
//   - At most maxClusterOps operations run at once, each with a deadline. A client's greeting and the cluster map never wait for them.
//   - A change that may revoke a right waits for all reachable nodes, up to propagationTimeout.
//   - Each change is logged with its user. Refusals cannot fill the log.
//
// # The waits of each change
//
// Each change waits for these nodes:
//
//   - a new user, or a change of one that is off: this node and a majority, then 150 ms for the others.
//   - more key prefixes or abilities for a user: the same.
//   - maxmemory, maxmemory-policy, memory rules: the same, and the leader of each group.
//   - replicas: each node's status, for up to 1 s: the nodes must have room.
//   - other settings: a majority.
//   - any other change of a user, such as a password or a rule for commands: all reachable nodes, for up to 2 s.
//   - a command that leaves a user's rights as they are: the same: it may repeat a revocation whose reply was lost.
//   - the first user, a removed user, a revoked certificate, a node that leaves: the same.
//
// A node that has missed the 150 ms is not awaited for the next 10 s. It may refuse a new user or right, and show an old setting, until it
// has caught up.
//
// See docs/decisions/0046-members.md and 0035-feature-levels.md.
package admin
