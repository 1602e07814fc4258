// Package metagroup runs a node's replica of the meta group, which owns the cluster map. Package meta has its state machine.
//
// A change of the map takes this way:
//
//	Replica.Change on any node → Replica.Propose at the leader → the log → View.Update on every node
//
// A [View] also gets maps from the data directory, and from other nodes when it may have missed some (view.go).
//
// Each node proposes its own addresses and certificate (replica.go). About once a second, the leader does the rest in [Replica.Manage]:
//
//  1. In a cache, it resets the groups that have lost their data (reset.go).
//  2. It declares a node lost that has been silent for too long (silent.go).
//  3. It takes one step towards the voters that the meta group should have (voters.go).
//  4. It writes the next moves and splits of package placement into the map (plan.go). Packages members and split carry them out.
//
// In standalone mode, the leader is also the [Master]. It hands over to a fitter node (yield.go). A witness never keeps the leadership
// (witness.go).
//
// # Invariants
//
//   - Every change of the map goes through the leader's log.
//   - The epoch of a view never goes back.
//   - Users and revoked certificates take effect before requests see the map that has them.
//   - Once a try of a change may have been applied, a later error is an unknown outcome, and no refusal.
//
// See docs/decisions/0046-members.md.
package metagroup
