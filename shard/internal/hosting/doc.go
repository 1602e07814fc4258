// Package hosting runs the replicas that the cluster map gives to a node.
//
//  1. [Manager.Follow] gets each new map. It opens the missing replicas, and deletes the ones that have moved away (manager.go).
//  2. A [Replica] is a group's core with one part for each mechanism. replica.go connects them.
//  3. The [Table] has the running replicas. One that is cold or still joins its group is on standby, and serves nobody.
//  4. [Manager.Maintain] calls the periodic work of all parts, from one goroutine. It also makes replicas cold or warm (cold.go).
//
// A damaged or diverged replica goes into quarantine (quarantine.go). revive.go starts a group again from its last replica, and
// reset.go without any.
//
// # Invariants
//
//   - A node runs at most one replica of a group.
//   - A replica in quarantine neither serves nor votes.
//   - A map from before this node joined opens nothing. A replica that is newer than the map is not deleted.
//   - A first replica that has lost its folder never starts empty (opening.go).
//   - The empty replica of a reset is built after the old one is closed, and only once (reset.go).
//   - Maintenance never waits for another node.
//
// See docs/decisions/0046-members.md and 0111-cold-replicas.md.
package hosting
