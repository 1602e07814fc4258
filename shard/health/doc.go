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
// See docs/decisions/0026-one-diagnosis.md.
package health
