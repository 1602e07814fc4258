// Package formation decides what a node does at its start: form a cluster, resume, rejoin, wait or exit. It also admits other nodes.
//
// The [Starter] repeats these steps until the node is a member, and afterwards while a neighbour is missing:
//
//  1. [Facts.Contacts] lists whom to ask.
//  2. Each contact answers with [Facts.Greet], refuses the connection by [Disk.Verify], or stays silent.
//  3. [Decide] turns the flags, the disk and the answers into a [Decision].
//
// The decision has no clock, disk or network (decide.go, form.go, join.go, disk.go). survey.go asks the contacts, and starter.go acts.
//
// On the other nodes, [Membership] answers greetings, and [Admission] answers a [JoinRequest] (admission.go). If a member returns without
// its data, the meta leader replaces it by its new incarnation (rejoin.go). The first leader of a new cluster plans its map (firstmap.go).
//
// Each data directory has a random number, its incarnation. A member is its id and its incarnation, whatever its address. The founders
// of a cluster exchange their incarnations, and the cluster's id is a hash of them. So they agree without a leader.
//
// # Invariants
//
//   - A new cluster forms only if every contact has just said that it is empty. Silence proves nothing.
//   - A node that has lost a part of its directory never acts under its old incarnation.
//   - The folder of the meta replica exists before the identity names a cluster. So a missing folder is a loss, never a first start.
//   - A founder tells the cluster its client address only after it has saved a map. So the map shows which founders have run.
//   - A node changes no file, and joins no cluster, while an earlier release serves it below compat.Oldest (oldcluster.go).
//   - An address counts only after the member has proved its incarnation. Hearsay is just a further contact.
//
// See docs/decisions/0046-members.md and 0109-rejoin.md.
package formation
