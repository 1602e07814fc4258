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
// # The finish of quiet transactions
//
// Finish shares a round trip. The participant's leader holds it back until the node's next group commit, and puts it ahead of later writes.
// It leaves alone if a reader waits, or after the time of one commit: 1 to 20 ms, and twice that for a client of another node.
//
// The next transaction does not wait. The client's node knows the decision, so its executor reads the prepared records
// (raftfsm/preview.go). It compares the versions that they would get if the part finished now. A slot's versions only grow, so this guess
// is never too high. If it is too low, the key never has that version, and the transaction runs again.
//
// A node that leads all the groups coordinates. A follower forwards the transaction to it, which adds one round trip instead of one per
// step. If the answer is lost, the follower asks the home group to abort, and finishes the parts according to the outcome. It also finishes
// them if the leader changes after the answer, or if Finish does not arrive within a second. It leaves Forget to the home group, because
// its map may lack a split.
//
// Other readers wait at the keys that a part writes. A key that it creates and deletes again is among them, because WATCH must notice that.
//
// Each kind of reader waits for:
//
//   - fresh, linearizable: every prepared part.
//   - session, bounded, Redis scans: quiet parts. The client's session has the index of Prepare, so a replica that serves it has the lock.
//   - local: parts that its own node has acknowledged, for up to 250 ms.
//   - DBSIZE, INFO: the quiet parts of the whole group, for up to 90 ms.
//   - WAIT for more than a majority: no Finish: Prepare and Decide are enough to recover the writes.
//
// A backup finishes committed parts itself. shard/internal/txn/model_test.go searches all runs of a model for an old read, a wrong guess
// that commits, and a lock that stays.
//
// # Retries and cleanup
//
//   - The coordinator collects ended transactions for 20 ms, and reports up to 1,024 in one entry, end-txns. It waits up to 50 ms to share
//     a commit.
//   - The home group then keeps only the outcome, in 96 bytes. It has room for 524,288, enough for 20,000 transactions per second.
//   - Outcomes stay for an hour. Beyond 32,768, or if memory is short, the oldest go after 25 s.
//   - A participant forgets a finished part at once if every Prepare was answered. Otherwise one could still arrive, so it remembers the
//     part until the deadline.
//   - At a locked key, the coordinator aborts the attempt and pauses for up to 32 ms, without locks. It retries with the same id and a new
//     attempt number, for up to 2.5 s.
//
// # The handling of lost replies
//
// The client polls get-txn for a second, then sends abort-txn, which returns the final decision. If the home group is unreachable, the
// outcome is unknown, and the error has a ticket.
//
//   - The client aborts only within 10 s. An older commit may be forgotten, and would look aborted.
//   - An abort is remembered for an hour, or at least 20 s if memory is short. A coordinator that is suspended for longer can still apply
//     the transaction.
//   - If the transaction was committed, its results are lost with the answer.
//   - If a participant does not answer Finish within 1 s, the transaction is done, but the answer lacks that group's versions. The
//     coordinator keeps trying in the background.
//
// See docs/decisions/0011-cross-group-transactions.md.
package txn
