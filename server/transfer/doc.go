// Package transfer has what all ways into a cluster and out of it share: import, export, migration, restore, undo and the first load.
//
//	source → keys → one check (limits, room, quotas) → one loader → cluster
//
// A [Key] is the unit. [Check] knows the limits, and [Demand] the room. The [Loader] stores keys, and [Evictions] counts and names
// what that displaces. On the way out, a [Slot] or a [Collection] gives the keys back. The folders below have the formats and the tools.
//
// Invariants:
//
//   - A key is carried whole, or the error names it. That also holds for a type that a format does not know.
//   - Writes to one key happen in the order in which they were added.
//   - A write is repeated only if its last attempt can no longer happen.
//
// See docs/decisions/0110-transfers.md.
package transfer
