// Package duties has the periodic work of a group's leader, and the handover of its leadership.
//
// At every tick of the node, [Leader.Maintain] proposes the operations that are due:
//
//   - the end of a split, the removal of expired records, and the return of undelivered elements (leader.go)
//   - the settings of the cluster map (settings.go)
//   - the end of abandoned transactions (resolver.go)
//   - the offsets of the cluster time (clock.go)
//
// About once a second, [Handover.CheckLeader] looks for a better leader. Drains, moves and operators use the same [Handover].
//
// # Invariants
//
//   - Replicated state changes only through the log, so all replicas do the same.
//   - A tick never waits for another node. Such work runs in the background, once at a time per kind and group.
//   - A handover finishes the writes in flight first, and holds new ones back. Only a slow disk or a bad link can leave their outcome unknown.
//
// See docs/decisions/0011-cross-group-transactions.md, 0013-fast-elections.md and 0072-deliveries.md.
package duties
