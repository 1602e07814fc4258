// Package copies keeps captured states on a node's disk, for backups and splits.
//
// [Store.Write] writes a copy in the background. [Store.Fetch] reads it in parts from any node, also while it is being written.
//
// # Invariants
//
//   - A copy's name says who needs it, see [BackupName] and [SplitName].
//   - The copies of one backup are written in the order of their groups, which is the order in which they are read.
//   - The copy of a split is deleted once the cluster map no longer has that change.
//
// See docs/decisions/0047-backups.md.
package copies
