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
//   - An address counts only after the member has proved its incarnation. Hearsay is just a further contact.
//
// # The search for moved nodes
//
//   - A node greets its neighbours and the addresses in its flags at the start, and about once a second while a neighbour is missing.
//   - After the handshake has proved both identities, each side tells its own address. That counts until the map has another one.
//   - A member also tells where it dials the others. Such an address is only greeted. So all nodes may move at once, if their flags connect
//     them somehow.
//   - If a member's host name leads nowhere, a node also tries the IP address from which that member is connected. So a restart does not
//     wait for a DNS cache.
//
// # The handling of a second process
//
//   - A node talks to one process of a member. Another one takes its place only after 1.5 s of silence, or when the connections have ended.
//   - A process that was replaced is never accepted again. It lacks what its successor has acknowledged.
//   - A starting node also greets its own former address. If anybody refuses it as a second process, it opens no replica, and exits after 5
//     s.
//   - A running node that is refused for 5 s closes its replicas, and starts again.
//
// # The outcomes of the decision
//
// Each action has its condition:
//
//   - form: The disk is empty, the node is in --init, and every contact says that it is empty. Or a founder has formed the cluster with
//     this incarnation, which has never run.
//   - resume: The identity, the map and the meta replica agree, and no answer contradicts them. No answer is needed.
//   - rejoin: The disk is empty or unusable, and a member answers. If several clusters answer, the node takes that of its map, or the one
//     that lists its address.
//   - wait: An answer is missing, or another process may have the node's identity.
//   - exit: The flags contradict each other or the cluster, the node was removed, another process has its identity, or it is damaged and
//     knows no other node.
//
// If a late answer shows that a running node must not resume, it ends with shard.ErrRestart. The program then starts it again within the
// same process.
//
// A waiting node answers Redis clients with LOADING. It serves what a loading Redis serves, such as INFO and HELLO, unless that needs other
// nodes or users that it does not know yet.
//
// # The checks of each file
//
// Logs, snapshots and the map have checksums. Other files are compared with what repeats their content:
//
// Each file is checked against:
//
//   - identity.json: its own members, the map's cluster id, and the meta replica's generation.
//   - a snapshot's meta.json: its folder's name, and its two lists of voters.
//   - stable.db: the checksums of both bolt headers, the log's last term, and witnesses.
//   - a replica's folder: the identity or the map that names it. The folders of a new cluster are created before these files.
//   - a missing map, or an identity without a cluster: the replicas here, and the others' maps. A founder announces its client address only
//     after it has saved a map.
//   - the end of the log: commits, and witnesses.
//
// # The checks before a rejoin
//
// The meta leader handles a node's application as cluster replace and a join. It uses their log entries, so no feature level is needed. It first
// checks two things:
//
//   - The old process is gone. Either the applicant answers at its address, or it has been silent for a minute. If it answers, the
//     applicant exits.
//   - Each of its groups has a leader and a majority without it. Only running replicas in the leader's term count, and only if their last
//     write succeeded.
//
// See docs/decisions/0046-members.md and 0109-rejoin.md.
package formation
