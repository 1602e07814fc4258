// Package simcluster runs a cluster in one process and in fake time. Nodes, Raft and the peer protocol are real. The network and the
// storage are in memory.
//
// A scripted test goes this way:
//
//  1. [Run] enters fake time, and forms three nodes (scenario.go). For another cluster, call [InFakeTime] and [NewUnformed], set
//     [Cluster.Tune], and call [Cluster.Form] (cluster.go).
//  2. [Cluster.Do] asks any node, and [Cluster.At] asks one (requests.go). [Cluster.ServeRedis] adds a Redis port (front.go).
//  3. [Cluster.Halt], [Cluster.Fabric] and [Node.Fault] break a node, a link and a disk. members.go adds nodes and splits groups.
//     [Cluster.NewClientHost] gives Go clients paths to the nodes that can break too (clienthost.go).
//  4. [Cluster.CheckDigests] compares the replicas (status.go).
//
// A random test begins with [RunSeeds]. Each seed gives a [Scene]: the size and the speed of a cluster. A [Nemesis] injects faults, while
// each client of package workload sends its operations through a [Caller].
//
// # Invariants
//
//   - A test program runs at most one simulation per processor.
//   - A node keeps its store over a restart, unless [Node.Wipe] empties it.
//   - Goroutines that run while nodes start and stop use [Node.Running] and [Node.Inside], and not the fields Node and Caller.
//   - A seed determines the random choices, but not the order of goroutines.
//   - All nodes stop when the test ends.
package simcluster
