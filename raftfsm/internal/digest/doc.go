// Package digest hashes the facts of a group's state, so that replicas can compare it.
//
// # Invariants
//
//   - Snapshots store their digest. So neither [Term] nor the number of a kind may change.
//   - A new fact has the term 0 as long as it is unused.
//
// See docs/decisions/0005-snapshots-and-digests.md.
package digest
