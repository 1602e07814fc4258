// Package keycount counts the keys of a group by database and slot. So DBSIZE reads no record, and a scan skips the slots that have
// nothing for it. See docs/decisions/0089-executor.md.
//
// # Invariants
//
//   - The counts follow from the records. Neither snapshots nor digests have them.
//   - A flushed record is counted twice, as stored and as flushed. Answers have the difference.
//   - An expired record counts until it is removed.
package keycount
