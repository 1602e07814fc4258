// Package meta is the state machine of the meta group. Its [State] is the cluster map and the cluster's recent events. Each log entry is
// one [Command].
//
// Invariants:
//   - Apply depends only on the state and the entry. The leader puts the time into the command.
//   - The map is always valid. A command that is malformed or refused changes nothing.
//   - A map is never modified. A change makes a new one with a higher epoch.
//   - Codec tags are stored in logs and snapshots, so they never change. A new field needs a feature level.
//
// See docs/decisions/0046-members.md and docs/decisions/0035-feature-levels.md.
package meta
