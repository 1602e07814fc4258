// Package fitness decides which nodes should lead.
//
// Each node judges itself, by comparison with others. Its [clusterop.Fitness] has the worst fault that it finds, and its priority:
//
//   - Its disk is far slower than a majority of the disks (disk.go).
//   - Its links are lossy, narrow or slow, and another voter's are clearly better (links.go, with the rule in compare.go).
//   - Other nodes cannot reach its port for clients (ports.go).
//
// The roster takes the fitness to all nodes. A node cannot count its own crashes, so the others put it on probation (probation.go).
// Leaders then order the nodes by rank (rank.go), and hand over to a better one.
//
// A node that is short of processors keeps its rank (processors.go). It only shares its groups with nodes of that rank (spread.go).
//
// # Invariants
//
//   - A fault needs a clearly better node. If all nodes are equally bad, none has one.
//   - A fault outlasts its cause, and each new one lasts longer (finding.go).
//   - A leader hands over only to a better rank, or to a node that all prefer. So no two nodes hand a group back and forth.
//   - A sound node tests no link. It asks others only if it is far from a majority.
//   - Safety never depends on a rank.
//
// See docs/decisions/0126-fitness.md.
package fitness
