// Package split makes a new group, the child, from some slots of another one, the parent.
//
// [Parent] takes the steps at the parent's leader (parent.go). [Children] answers it on the child's nodes (child.go).
//
//  1. Each replica of the child begins with the same copy of the parent's state, its seed.
//  2. The leader sends the child the entries that the parent applies meanwhile. So the child has all records of the parent.
//  3. An entry takes the slots away from the parent. The child gets it too, and keeps just these slots.
//  4. The meta group gives the slots to the child, or aborts the split.
//
// On a full node, the seed stays on the disk, and the replica is dormant. [Memory] wakes it when there is room (dormant.go, lend.go).
//
// # Invariants
//
//   - At most one group serves a slot. Between steps 3 and 4, none does.
//   - No progress is stored outside the cluster map and the states of both groups, so another leader can continue.
//   - No slot moves while a transaction has locked keys, and no seed is captured during a restore.
//
// Package splitmodel checks the rules. See docs/decisions/0048-splits.md.
//
// # The waking of dormant replicas
//
//  1. If all of the parent's nodes are full, a host with room takes the place of one of them. It leads the child.
//
//  2. Once each group has removed the other's records, each replica takes a snapshot. The child takes none before, so no dormant replica is
//     sent both halves.
//
//  3. A dormant replica asks for the leader's snapshot, once its node has only small states and snapshots. One replica wakes at a time.
//
//     - A dormant replica may have the longest log, so it can win an election. It then updates the others, and hands over.
//     - If no leader with records answers for 10 s, a node with enough room loads its own copy.
//     - A full node makes that room (shard/internal/split/lend.go). Its replica of the parent turns dormant until the child has removed the
//     parent's records and taken a snapshot. Other nodes serve the parent meanwhile, and no vote is lost. The child's nodes try in turn,
//     five minutes apart.
//     - A node that held the child in memory, and fills up meanwhile, gives the split up.
//     - The planner splits before it moves replicas, and relieves the emptiest node. So each half has a host for the next split.
//
// # The abort of a split for a repair
//
//   - The meta leader aborts just the splits without which more repairs can begin (placement/repairs.go). It looks at least every 10 s.
//   - The parent's leader aborts a split at once if a replica of the child is in quarantine.
//   - The split is planned again afterwards, and copies its data again.
package split
