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
// See docs/decisions/0046-members.md and 0035-feature-levels.md.
package admin
