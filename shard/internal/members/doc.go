// Package members changes the replicas of a data group. The meta leader writes a change into the cluster map, and the group's leader carries
// it out.
//
// [Changer.Check] compares the map with Raft's configuration, and takes the one step that comes next. steps.go decides that without I/O.
// A move has these steps:
//
//	admit without a vote → wait until it has caught up → give it a vote → remove the old replica → tell the meta group
//
// A dead replica is removed before the new one votes. A leader hands over before it is removed. Package split takes a change that is a split.
//
// # Invariants
//
//   - No progress is stored, so the next leader can continue.
//   - No step takes the majority away, and no node has two voters of a group.
//   - The voters change only after the meta leader has confirmed that the newest map still wants it.
//   - A change without progress is aborted after timing.ChangeTimeout.
//
// # The rules that make a move safe
//
//   - Replica names are never reused, because they include the map's epoch.
//   - Before changing voters, a leader checks its map with the meta leader. A node deletes no replica that is newer than its map.
//   - A voter is removed only if most of the others confirm the leader.
//   - A replica is removed only without a lease. A change waits for older leaders' leases, and for one lease time after the previous
//     change. Nobody gets a lease while a change is uncommitted.
//   - The log keeps the entries after a snapshot in transit, so a new replica can catch up.
//
// See docs/decisions/0046-members.md.
package members
