// Package limits keeps the records, sessions and transactions of a group within its limit and its quotas. A write takes three steps:
//
//  1. [Admission] removes what has expired. It refuses the write if eviction cannot free enough.
//  2. The write changes the records.
//  3. The [Evictor] frees as much as the write has added. Sweeps evict what a lowered limit has left.
//
// Both read the [Meter]. Package eviction computes the limits, and chooses the victims.
//
// # Invariants
//
//   - A refusal changes nothing that a client can see. So admission evicts nothing.
//   - A write that was admitted as a whole is not refused halfway.
//   - A command's own records are evicted last.
//   - An entry evicts at most maxBacklog records beyond those for its own writes.
package limits
