// Package readbatch answers the reads of a pipeline at a node that lacks replicas of their groups, with one call per other node.
//
//	Batch.Start → the local keys → a section for each node → a call that batches share → Serve → the proof of an instant → done
//
// It is a shortcut. A node answers only what its memory shows at once, under a lease. The caller takes the usual way for the other commands,
// and that way knows about locks, elections, large values and errors.
//
// # Invariants
//
//   - A call has only reads that began before it was sent.
//   - A node reads the keys of a batch in their order, and those of one command at one instant.
//   - The local keys are read before all others.
//   - An atomic command is answered only if all its keys had their results at one instant (instant.go). Up to the first command
//     without an answer, these instants are in the order of the commands.
//   - Each node has one call in flight. Calls, answers and waits are bounded.
//
// See docs/decisions/0120-read-batches.md.
package readbatch
