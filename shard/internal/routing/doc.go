// Package routing says whether a request fits the cluster map, and which node should get it.
//
//  1. [Admit] checks the request against the cluster's limits, and against the splits that its sender may have missed.
//  2. [GroupOf] finds the one group of its keys.
//  3. [Leaders] names that group's leader. A replica on this node knows its own, and the roster knows all others.
//
// shard/router.go takes these steps for clients. Package reads takes them for the reads that other nodes send.
//
// # Invariants
//
//   - Nothing here blocks or calls another node.
//   - A leader's name is a hint. The leader checks its role itself.
//   - A request is refused if a split may have moved one of its slots since its sender's map.
//
// See docs/decisions/0090-order-of-pipelines.md.
package routing
