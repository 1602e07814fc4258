// Package flushmark tells which records a flush has hidden, in a state or in a snapshot. See docs/decisions/0101-flush.md.
//
// Package raftfsm counts and removes these records (flushed.go, flush.go). Each removal passes its gate, and the gate updates these counts.
//
// # Invariants
//
//   - A record is flushed if its stamp is at most the [Mark]'s stamp for its class. So a flushed record must never get a new stamp.
//   - The mark is the only replicated part of a flush. It is the record at [Key], so snapshots, digests and splits need nothing else.
//   - Its encoding is in the digest, and must not change.
//   - Pages have no class. They are flushed with their root.
//
// # The special cases of a flush
//
// These cases differ from a plain flush:
//
//   - a no-flush rule in the database: The node scans that database, and deletes page by page.
//   - FLUSHALL beside a no-flush rule: The operation names all databases, some of the first 16, or one higher one. The node deletes the
//     rest page by page.
//   - a user who is limited to prefixes: The node scans and deletes page by page.
//   - keys that a transaction has locked: They get a new stamp. The node then scans, waits for the transaction, and deletes them.
//   - a split since the node's map: The group refuses, since the operation names all its slots. The node scans and deletes.
//   - quotas: The rules of a flushed database start from zero, and ignore records up to its stamp. Below feature level 59, all records
//     become unclassified instead.
//   - media types: FLUSHALL marks them too. After FLUSHDB, each goes with its value.
//   - deliveries, idempotency keys: The node scans for them, and deletes them or shortens their time.
//
// Before it deletes page by page because of a rule or a user, the node logs note-flush in each group. So the archive finds that flush too.
package flushmark
