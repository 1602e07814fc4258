// Package health finds out what is wrong with a cluster, and says it in one sentence. Errors, the log, the probes and
// `ringraft cluster status` share this diagnosis.
//
// Invariants:
//   - [Diagnose] depends only on the cluster map and the status of nodes. It says nothing of nodes that were not asked.
//   - A node that has answered anybody is not called stopped, and a silent one only if its host refuses connections (links.go).
//   - The sentence of a [Problem] stays the same while the problem lasts, so the log has it once.
//   - A [Monitor] answers from its last diagnosis, and never makes a request wait for another node.
//
// See docs/decisions/0026-one-diagnosis.md.
package health
