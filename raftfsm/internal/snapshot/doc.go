// Package snapshot writes a state while later entries are applied, and builds a state from what was written. Package snapfile has the format.
// See docs/decisions/0005-snapshots-and-digests.md.
//
//	writing:  Set.Capture → Snapshot.Persist → Snapshot.Release
//	reading:  Load, or Read for the records alone
//
// # Invariants
//
//   - A snapshot has exactly the state at its index. The gate lets it preserve each record before that changes.
//   - The state is never copied as a whole. Apply waits for one piece at most.
//   - Writing and loading both count all records again. A snapshot that does not add up to its digest is refused.
//   - Load builds a new state, so a damaged snapshot changes nothing.
package snapshot
