// Package exec runs Redis commands once, on this node, and commits the records that they have changed.
//
// Commands run in a [Tx]. It reads the memory of this node's replicas, and keeps its writes to itself. Jobs that wait at the same time
// share one. The commit is a txnop.Txn that compares the version of each key that was read. After a conflict, the [Executor] reserves the
// keys at their leaders, and runs the jobs again. If records keep expiring before the commit, it runs them for a due time (expiry.go).
//
// A Tx has the entries of its keys, and leaves each other subject to a part: [Memory], [WriteSet], [Messages], [Uses], [Strings],
// [Collections], [Events], [Locking] and [Forwarding]. A loader reads the heads of records, values reads the rest, and a proposal makes
// the commit.
//
// A job that deletes very many keys runs again under a lock on their prefixes (lockscope.go, prefixlock.go). Its commit compares that lock
// in place of the keys. So it only lists the keys that it deletes (listed.go), and forgets those that it reads (trim.go).
//
// Invariants:
//
//   - Nothing that a run has computed leaves the node before its commit has succeeded. A replica may be behind, so that includes reads,
//     unless a lease proves that they are current (validate.go).
//   - A job runs again only if its last commit has certainly had no effect.
//   - A Tx in which a unit was interrupted is dropped whole, so nothing of that unit reaches another one or a commit (run.go).
//   - A value or a page is used only if its key still had the version of the head when it was read (values.go).
//   - The commit has the rights of the node. So a Tx checks those of the user at each read and write.
//   - A forwarded job commits only together with its receipt (receipts.go).
//   - A run under a prefix lock reads a key only after the lock covers it, and only from a state that has the lock.
//   - Safety does not depend on reservations.
//
// See docs/decisions/0089-executor.md.
package exec
