// Package archiver follows the rules below.
//
// # Moves, recipients and new bases
//
// A move gives the old location a last restore point, if that takes under 2 s. Then each node drops all that it knew of the archive, and
// does not wait for uploads that hang. An empty location gets a base of each group. A location that has the cluster's archive, or a copy,
// is continued as after an outage. Nothing prunes the old location.
//
// A cluster may have no recipients yet: it is new, rebuilt, or below that level. A node without the flag then looks at the newest
// configuration in its own archive or its predecessor's, and asks the other nodes. If one of them is encrypted, it uploads nothing.
//
// archive base and a change of recipients put a time into the map. A leader whose newest base is older appends an empty entry and uploads a
// snapshot. So the request survives restarts, and no object is overwritten.
//
// # The schedule of uploads
//
//   - Each leader uploads its log: every 2 s if it has the only group, and otherwise every 10 s and before each point. Two leaders after a
//     failover only overlap.
//   - A leader that has just got a snapshot lacks the entries before it. It asks the other replicas to upload them.
//   - A node has two segments and one part of a base in memory. A segment ends at 1/256 of --memory, between 1 and 16 MiB.
//   - A node that stops closes its ports for clients, asks for a point, and waits until that is stored. It stays while other stopping nodes
//     need it for a majority. Without a majority, it uploads the entries that it has applied, which completes the archive of a single
//     group.
//   - Each hour, a leader checks that its newest base and the segments behind it are still listed. If not, it uploads a base.
//
// # The schedule of restore points
//
//   - A point is stored after its entries. During an outage, points wait in that node's memory, and are lost if it ends.
//   - An idle cluster still stores its points, of a few hundred bytes each. They tell a reader that nothing is missing, and the cluster
//     that the store works.
//   - A flush waits up to 2 s for the groups to be marked, and never for the store.
//   - Frequent flushes get no points, since each point pauses all tenants' writes, and delays later points. A node gives a database 8, and
//     then one per 10 s. At most 16 points of flushes wait for the store.
//   - A flush beyond its database's points waits 10 ms per group, up to 50 ms. That bounds the rate of its notes, which are stored before
//     the log.
package archiver
