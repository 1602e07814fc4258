// Package health finds out what is wrong with a cluster, and says it in one sentence. Errors, the log, the probes and
// `ringraft cluster status` share this diagnosis.
//
// Invariants:
//   - [Diagnose] depends only on the cluster map and the status of nodes. It says nothing of nodes that were not asked.
//   - The sentence of a [Problem] stays the same while the problem lasts, so the log has it once.
//   - A [Monitor] answers from its last diagnosis, and never makes a request wait for another node.
//
// The values of the causes are public API. A new cause goes last, and gets a constant in shard/health.go.
//
// # The polling of nodes
//
//   - A node polls the nodes that share its groups every 10 s, and at once when it sees trouble. While that lasts, it waits one second per
//     twelve nodes of the cluster, because the cause may be overload.
//   - A problem is logged once, and again when it has been gone for 5 s.
//   - If startup takes over half a second, the node refuses requests with the reason.
//
// # The rules for lost groups
//
//   - A group is lost if the node has known no leader, and has reached no majority of the voters, for three heartbeat timeouts. That needs
//     no message.
//   - Time in which the node was paused does not count. No group is lost in a node's first 5 s.
//   - Each refusal checks the condition again, so refusals end when a majority is connected.
//   - The Go client may have asked a node that is cut off. It believes a refusal once all voters have refused or failed to answer. Later
//     calls ask only the refusing node, while a probe keeps asking the voters.
//   - A Go call with more than the default 5 s keeps trying until its deadline. Programs choose such a limit to outlast an outage, and the
//     call holds up nobody else.
//
// # The rules of health and readiness
//
//   - cluster health exits with 0 only if every group has all wanted replicas, and all of them vote, run and have caught up.
//   - A node is ready if its replicas have caught up since its start, none is being replaced, and it is not waiting for more. A new node
//     waits while a group lacks a replica that it could hold. So if all nodes are ready, any one may stop. A ready node also warns if the
//     cluster is short of replicas.
//   - ?stop answers for one node: would each of its groups keep a working majority? The Helm chart waits for that before a pod stops.
//
// Nothing waits for what cannot happen:
//
//   - A new node waits only if there are enough nodes for an odd number of replicas. So the second of three nodes gets ready before the
//     third one starts.
//   - Only the nodes that joined last wait, and only until they were ready once. So a large cluster keeps serving if it restarts during a
//     repair.
//   - A cluster with --replicas 1, or one that has always had one node, is healthy. Its status says that a stop causes an outage.
//
// # The detection of a slow disk
//
//  1. Every 0.3 s, a node takes the mean time of its writes, and includes that in its status.
//  2. If the mean is 40 ms or more, it syncs a one-byte file as a probe.
//  3. After at least three slow probes in a row, spanning 2 s, it asks its neighbours for their times.
//  4. If a majority is five times faster, it reports the state slow and hands over all groups. No leader hands a group to such a node. If
//     it wins an election, it hands over again after 3 s.
//  5. The state ends after a minute below half of that limit. Probes continue meanwhile, so an idle disk is not mistaken for a fast one.
//
// Each false alarm has a guard:
//
//   - one hiccup: a single fast sample ends the streak.
//   - large writes: the probe must be slow too.
//   - a snapshot: the limit is 150 ms while one is written.
//   - a lack of CPU: twice the delay of the sampling timer is subtracted.
//   - all disks are slow: no majority is faster.
//
// A disk also counts as slow if all its writes take over 0.5 s for 5 s. That rule covers disks that nearly hang, neighbours with release
// 1.1.0, and durability settings without syncs.
//
// See docs/decisions/0026-one-diagnosis.md.
package health
