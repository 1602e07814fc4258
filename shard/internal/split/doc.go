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
package split
