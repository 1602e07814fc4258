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
package flushmark
