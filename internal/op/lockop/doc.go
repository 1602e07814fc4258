// Package lockop has the operations on named locks, semaphores and rate limits, and the guards that fence their writes.
//
// # Invariants
//
//   - A lock is one attached record in the slot of its name. It has all holders and waiters, in their order.
//   - The tokens of a lock only grow, also after its record has gone.
//   - A lease ends only by group time, or by an operation of its holder or an operator.
package lockop
