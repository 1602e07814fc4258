// Package portrange gives each replica of a node its own port for Redis Cluster clients.
//
// A node keeps its [Table] on disk, and sends it to the others in its roster card. [Table.With] is deterministic, so a node whose cluster
// map is ahead of a card predicts the new ports. See docs/decisions/0107-cluster-port.md.
//
// # The assignment of ports
//
//   - The node assigns its ports, saves the table, and sends it in its card. In the cluster map, a changed flag would need the meta group.
//     A port computed from the group's id would need a range as large as the cluster.
//   - Replicas without a port share the last one, and a single port is a range of one. Refusing them would stop a repair because of a flag.
//   - A shared port that leads any group is only a master. It is no replica while it is the preferred leader of one of its groups, or while
//     there are several masters: the next split or failure can make it one more.
//   - An id belongs to a port, so no address ever changes its id.
//   - The node listens on the whole range from the start, so a taken port is an error then, and not during a split. Unused ports are not
//     listed, since clients would connect to them all.
//   - CLUSTER SHARDS names zones only in a range. go-redis 9.14 refuses a reply with an unknown field, and programs at the older ports must
//     keep working.
package portrange
