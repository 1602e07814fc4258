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
// See docs/decisions/0046-members.md.
package members
