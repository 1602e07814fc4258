// Package batch collects writes into log entries. Each group has a [Batcher], and each node has one [Flusher]:
//
//	Batcher.Add ─▶ batch ─▶ Flusher: a group commit ─▶ Proposer.Propose ─▶ Batcher.finish ─▶ replies
//
// Invariants:
//   - The writes of a group are proposed in the order in which they were added. A scheduled write counts as added at its due time.
//   - Each write gets exactly one reply, even if Raft never answers.
//   - A write that times out is refused if it was never proposed. Otherwise its outcome is unknown.
//   - Queued writes are bounded per group and per node, and entries in flight per group.
//
// See docs/decisions/0016-log.md and docs/decisions/0009-raft-facts.md.
package batch
