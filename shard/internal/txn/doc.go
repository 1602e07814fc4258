// Package txn coordinates transactions over several groups, by two-phase commit. The participants prepare their parts, the home group
// decides, and the participants finish. A quiet transaction is acknowledged before that last step.
//
// Invariants:
//   - The home group is asked to commit only after all participants have prepared.
//   - From then on, only the home group's answer counts. Without it, the outcome is unknown and no participant is finished.
//   - After a reset, the home group decides no attempt that may be older. Its participants remove the keys that they were to write.
//   - A participant may forget an attempt only if no request to prepare it can still arrive.
//   - The coordinator stores nothing. If it dies, the groups' leaders finish its attempts.
//
// See docs/decisions/0011-cross-group-transactions.md.
package txn
