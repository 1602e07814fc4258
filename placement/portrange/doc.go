// Package portrange gives each replica of a node its own port for Redis Cluster clients.
//
// A node keeps its [Table] on disk, and sends it to the others in its roster card. [Table.With] is deterministic, so a node whose cluster
// map is ahead of a card predicts the new ports. See docs/decisions/0107-cluster-port.md.
package portrange
