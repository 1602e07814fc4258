// Package groupop has the operations on a group as a whole: sweeps, settings, splits, the clock, dictionaries, and restores.
//
// # Invariants
//
//   - None of them is part of a transaction. They leave their work to the [Target].
//   - Each kind of record has a case in [ShiftTimes]. [Rehash] converts or strands each restorable kind.
package groupop
