// Package state is what all replicas of a group agree on. It runs the commands of an entry, and is the op.State that operations see.
//
//	state.go      the [State] and its parts
//	apply.go      the commands of an entry
//	store.go      Lookup, Store, Amend and Remove
//	sessions.go   writes that happen once
//	txns.go       prepared and decided transactions; prefixlocks.go
//	group.go      flushes, splits, the clock and dictionaries; renewal.go has resets and recoveries
//	restore.go    the restore of a backup; refills.go
//
// # Invariants
//
//   - The state after an entry depends only on the entries up to it.
//   - Operations do not see expired or flushed records, and ended sessions. These still take memory until they are removed: by a sweep, by
//     a write to the record's key, or by a write that needs room.
//   - A refusal that a later try may not get, such as that of a locked key, is kept in no session.
//   - The state machine's lock guards a state. Apply releases it between commands, never within one.
package state
