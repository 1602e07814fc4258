// Package placement says where keys live: a slot belongs to a group, a group has
// replicas on nodes. All of it stands in one versioned value, the cluster map.
//
// The functions are pure and deterministic: the same input gives the same map on
// every node. A change returns a new [Map] and leaves the old one as it was, so a
// map may be read by many goroutines without a lock.
//
// The package has two halves:
//
//   - The methods of [Map] check and apply changes. The meta group replays them from its log, so their results never change for a feature
//     level. That is why they still ask for levels below compat.Oldest.
//   - A [Planner] chooses the next changes: moves and splits (next.go), copysets (gather.go), shares (division.go), loans (loans.go) and the bonus (bonus.go).
//
// [Nodes], [Groups] and the [SlotTable] answer the questions that need only one list. Only the map changes them, together with its epoch.
//
// A ring of hashed points proposes which group takes a slot; the table in the map
// is what counts. The first map of a cluster has these bounds, which the tests assert:
//
//   - no two groups differ by more than one slot;
//   - no two nodes differ by more than one replica, nor by more than one first
//     preference, which is the group's leader while all is well;
//   - while one node is missing, the other members of its copysets share its groups evenly.
//
// A later group takes half of the slots of one other group. No other slot moves.
package placement
