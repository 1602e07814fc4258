// Package exec runs Redis commands once, on this node, and commits the records that they have changed.
//
// Commands run in a [Tx]. It reads the memory of this node's replicas, and keeps its writes to itself. Jobs that wait at the same time
// share one. The commit is an op.Txn that compares the version of each key that was read. After a conflict, the [Executor] reserves the
// keys at their leaders, and runs the jobs again. If records keep expiring before the commit, it runs them for a due time (expiry.go).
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
//   - A page is used only if its collection still had the version of the root when the page was read.
//   - The commit has the rights of the node. So a Tx checks those of the user at each read and write.
//   - A forwarded job commits only together with its receipt (receipts.go).
//   - A run under a prefix lock reads a key only after the lock covers it, and only from a state that has the lock.
//   - Safety does not depend on reservations.
//
// # Conflicts, large commits and small commands
//
// Commands that wait at the same time share a commit, and fail separately. It takes no further command beyond 1,024 keys or 2 MiB. A
// command that runs over 75 ms or touches over 4 MiB runs alone.
//
// An interrupted command takes its whole transaction with it (exec/run.go). It may have stopped anywhere, so undoing it would have to know
// every cache and buffer. The commands before it run again in a new transaction, which costs up to 50 ms of work.
//
// Contention is a queue. After a conflict, the node reserves the keys at their leaders, and runs again (shard/internal/reserve).
//
//   - Reservations and plain writes wait at each key in arrival order. Nodes ask groups in ascending order, so there is no deadlock.
//   - A reservation ends with its transaction, when its node is unreachable, or after its lease: 250 ms, doubled with each further run.
//   - Reservations exist only in the leader's memory. Safety rests on the compares alone.
//
// A run that finds and deletes thousands of keys takes a prefix lock, and compares only that.
//
// A large commit is staged. Beyond 8 MiB or 16,384 keys, it goes to the log in pieces of 1 MiB, and one short entry applies them. Native
// and HTTP transactions beyond 16 MiB go to a coordinator, which stages them. Pieces of a dead node expire after a minute. A string of over
// 16 MiB goes ahead as a draft instead.
//
// Small commands skip the executor: those on one key, with up to 1,024 elements. A few need it for their keyspace events. They go to the
// log as operations, and never conflict. Both ways use the same code of the command, but a fix to such an operation needs a feature level.
//
// A reply can be longer than a message between nodes, which has about 16 MiB. The group then refuses the command without effect, and ends
// its series there. The executor runs it on the collection's pages, and the pipeline continues. A node without a replica fetches the pages
// in growing blocks. Larger messages would instead delay the other calls between two nodes.
//
// Below feature level 40, the commit has the commands instead of pages, and at most 256 keys.
//
// # Receipts, and jobs that stay at the client's node
//
// A receipt makes the job happen once (exec/receipts.go). It is an attached record with the replies, and is part of the job's commit. A job
// that only reads has none.
//
//  1. If the leader changes, becomes unreachable or takes 2.5 s, the sender reads the receipt.
//  2. If it has the job's replies, the client gets them.
//  3. Otherwise the sender writes a receipt without replies, and runs the job itself. A late commit of the leader fails its compare.
//
// The outcome is unknown only if the group cannot do that. A node reuses its receipts, up to 256 in each group. They last a minute, or an
// hour after step 3, and survive FLUSHALL. They count towards the tenth of a group that the nodes' own records may use.
//
// The client's node runs the job itself in these cases:
//
// The cases are grouped by their cause:
//
//   - connection: MONITOR at the node, tracked reads, BCAST, NOLOOP, a user with --max-script-ms.
//   - command: It blocks, needs a delivery or its connection, uses a key of another group, takes over 1.6 s, or has not proposed its commit
//     after 0.3 s.
//   - size: Over 1 MiB of arguments, messages or reply, or over 16 KiB for the reply to a write.
//   - order: It pushes directly to a client that is blocked at this node, or publishes while earlier messages wait for a slow node.
//   - leader: It has no Redis port or no room for the receipt, or its clock differs by over 10 s.
//
// # Edits of large strings
//
//   - SETBIT, SETRANGE, APPEND and BITFIELD copy only the chunks of 512 bytes that they change (exec/strings.go). Savepoints treat these
//     like pages.
//   - GETBIT, GETRANGE, STRLEN, BITCOUNT, BITPOS, BITOP and BITFIELD_RO read through the chunks. Other reads assemble a changed string in
//     one piece.
//   - The commit is an edit: the bytes that differ, the new length and the deadline. If a command such as BITOP replaces a string that the
//     transaction has read, the node compares the two values.
//   - A change of only the deadline logs no value.
//   - Outside the executor, GETBIT and GETRANGE are the operation get-range. So only their part travels between nodes.
//
// This needs feature level 46. Below it, a commit has one splice from the first to the last changed byte, or the whole value if the
// deadline changes too.
//
// From level 48 on, an edit stores a string over 64 KiB in pages. While a string is one record, some costs grow with its length:
//
//   - Each replica copies and hashes it once per commit, unless the commit only appends. So all its bytes count towards the limit of a
//     transaction.
//   - A prepared part of a transaction over several groups keeps the whole new value in memory, and needs room for it.
//   - A node without a current replica fetches the whole string for a transaction or script.
//
// # The steps of a due time
//
//  1. The run sees keys and hash fields as they will be at the due time.
//  2. The leader keeps the commit until then, and gives its entry exactly that time (shard/internal/batch/scheduled.go). Writes that arrive
//     later get later entries.
//  3. Over several groups, all parts are prepared at the due time, including that of the home group.
//
// # Drafts and long elements
//
// A long string goes to its group before the commit (op/string_draft.go).
//
//  1. draft-string stores 2 MiB of pages per entry, one entry after the other. Parts that have only zeros are skipped.
//  2. The pages belong to a draft: a tombstone whose deadline is a minute ahead. No client sees it, and it evicts nothing.
//  3. commit-string stores the root at the key, as a part of the transaction. Only then must the string fit into the group and its quota.
//
// The transaction compares the draft's version, so a prepared one locks it. The draft of a dead node expires, and its pages go like those
// of a removed string. Snapshots and splits see ordinary records. A staged commit would hold the string three times at each replica, and
// store all its pages in one step.
//
// A write to a part still logs only its differences, unless these have over 16 MiB and a quarter of the string.
//
// A long element stays in one leaf, which is a record of up to 256 MiB. Its commit is staged. The group setting LongRecords lets later
// commands in the log change that leaf, since older replicas refuse a page of over 32 MiB.
//
//   - A node without a replica reads such a page or root in parts of 4 MiB, with inspect-part.
//   - A restore sends it in parts of 2 MiB, which the new state joins. These take no versions.
//   - The root of a tree omits its first key if that is long. No search reads it.
//
// # When a run takes a prefix lock
//
// A script or transaction takes the lock in these cases:
//
//   - It writes or deletes, has looked at 8,192 keys, and half of them are absent or deleted.
//   - The same holds at 64 keys during a SCAN, and at 512 if it reads them from other nodes.
//   - It has looked at 200,000 keys, and has not stored all of them.
//   - A script's text names DEL or UNLINK, and it lists 8,192 keys or reads a whole set of 65,536 members. Its client might give up before
//     the first delete. For a set, it locks the whole database, because it may make any keys of the members.
//
// # The watch of a missing key
//
// The node's replica watches the key in memory, so WATCH writes nothing. The commit requires that the key's slot is as that replica last
// saw it. This needs feature level 45.
//
// Other keys of the slot can break that condition. The second attempt then writes an attached watch record, which all watchers share. A
// node without a replica writes it at WATCH. Creating the key removes it, and EXEC compares its version. It can be evicted, and expires
// after ten minutes. EXEC then answers nil.
//
// # The effects of a prefix lock
//
// This happens under the lock:
//
//   - a read: is served, except between Prepare and Finish of the commit.
//   - a write, or a transaction over several groups: is refused as locked. Its node retries within the command's time limit, and then
//     answers TRYAGAIN.
//   - a transaction that was prepared before: finishes before the run begins.
//   - an overlapping lock: is refused. That run releases its other locks and tries again, so there is no deadlock.
//   - expiry and eviction: continue. They fail the commit only at a key that it has read and stores.
//   - a flush, split or restore: ends the lock. The command runs again.
//
// See docs/decisions/0089-executor.md.
package exec
