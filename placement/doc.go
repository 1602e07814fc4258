// Package placement says where keys live: a slot belongs to a group, a group has
// replicas on nodes. All of it stands in one versioned value, the cluster map.
//
// The functions are pure and deterministic: the same input gives the same map on
// every node. A change returns a new [Map] and leaves the old one as it was, so a
// map may be read by many goroutines without a lock.
//
// A ring of hashed points proposes which group takes a slot; the table in the map
// is what counts. The first map of a cluster has these bounds, which the tests assert:
//
//   - no two groups differ by more than one slot;
//   - no two nodes differ by more than one replica, nor by more than one first
//     preference, which is the group's leader while all is well;
//   - while one node of n is missing, no node leads more than one group above
//     groups/(n-1), rounded up.
//
// A later group takes half of the slots of one other group. No other slot moves.
//
// # The order of dropping replicas
//
// The planner drops replicas in this order:
//
//  1. those that are lost, silent, in quarantine or behind
//  2. those on nodes that take no replicas, for example because they are leaving
//  3. those that share a zone or a machine
//  4. cold ones
//  5. those on the fullest nodes
//
// # The division after a split
//
//   - Until they have reported their sizes, each half may keep what it has, and use the room that was free at the split. So writes during
//     the split cannot outdate the plan.
//   - The meta leader divides again when a part is over half full and others have room. Otherwise a queue that has drained would keep its
//     memory.
//   - Only groups with a common ancestor exchange shares, so a cluster without splits has fixed shares.
//   - Both halves inherit all sessions. A full group may keep up to 1/32 more than its limit for that.
//
// # The planning of cold replicas
//
//   - Limits count only warm replicas. Memory decides where those are, and they stay in different zones. Cold replicas then even out the
//     disks, and scatter each node's cold peers.
//   - A role passes on in two steps. One replica becomes warm. When all warm ones serve, the one on the fullest node becomes cold. That
//     node takes nothing until the replica sleeps. The second step follows from the map, so a new meta leader finishes it.
//   - An outage evicts nothing. After a minute of silence, a cold replica stands in if no limit falls for it. So a restart wakes nothing.
//   - A lasting need may lower the limits, as far as the records still fit: a higher memory-copies, a former witness, or a lost replica.
//   - Moves and splits keep roles. If no other node has memory for a lost or leaving replica, the cold one wakes, and the successor is
//     cold. Roles do not change during a restore, or a split of the group.
//   - By default, a witness gets a replica only if no data node suits, or for its zone. It keeps those that it has. Witnesses are a
//     minority of the meta group too.
//
// # The placement of readers
//
//   - A zone with a voter needs no reader.
//   - Nodes in a zone with readers vote in only two cases: there are too few other nodes, or the others span fewer than three zones while
//     the cluster has three or more.
//   - A reader becomes a voter without a copy, and the reverse. A demoted voter is briefly removed, to ensure that it has no lease.
//   - With Config.Zone or --zone, clients prefer their zone for all reads except linearizable. A node without a replica also asks in its
//     zone first.
package placement
