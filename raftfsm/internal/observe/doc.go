// Package observe has what one replica notes about the changes of its state: the feed, watches of absent keys, the last change of each
// key, recent flushes, and counters.
//
// # Invariants
//
//   - Nothing here is in a snapshot or a digest, and no write depends on it.
//   - A [Replica] outlives the state. A snapshot or a restore replaces only the state.
//   - The state machine's lock guards all of it. [KeyWatches] also has a lock of its own, since readers add to it.
package observe
