// Package audit finds a replica whose state differs from those of the others.
//
// Every two seconds, [Auditor.Check] asks the other warm voters for their digests at an index. A replica that is outvoted goes into
// quarantine. If cold replicas leave only two states, a replay from disk decides (tiebreak.go).
//
// # Invariants
//
//   - A replica judges only itself.
//   - Nobody asks a reader, so readers cannot outvote a voter.
//   - At most one of two tied replicas acts.
//
// See docs/decisions/0005-snapshots-and-digests.md.
package audit
