// Package livecluster runs a cluster of server processes for a test. It builds on package cluster, and turns errors into test failures.
//
// [Start] returns a cluster that serves. To change a node's arguments first, call [New] and then [Cluster.StartAll] (cluster.go). The test
// uses [Cluster.Client] or [Cluster.CommandLine], and kills, pauses and restarts a [Node] (node.go). In the end, [Cluster.WaitCaughtUp]
// and [WantEqualDigests] compare the replicas.
//
// # Invariants
//
//   - A test program runs at most two clusters at a time, except in a soak. "go test -p 1" keeps that limit over several packages.
//   - Each cluster has its own loopback address if the system has several, so a node finds its ports free after a restart.
//   - Nodes run under the race detector if the test does. A race in a node fails the test.
//   - All processes end with the test. A failed test prints their logs.
package livecluster
