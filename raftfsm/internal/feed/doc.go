// Package feed keeps the last changes of a group's records, and wakes the reads that wait for one. It sees only events, and no records.
// See docs/decisions/0045-feed.md.
//
//	Apply:   Begin → Add… → Complete
//	a read:  Of → Events, then Waits.Add if there are none
//
// # Invariants
//
//   - All replicas make the same events from the same log, so a cursor is valid at each of them.
//   - Each replica decides how many events it keeps. They are in no snapshot and no digest, and no write depends on them.
//   - Readers see the events of an entry only after [Feed.Complete]. Waits are woken then, too.
//   - No event is kept for a slow reader. It learns that its cursor is gone.
//   - Messages and evictions have feeds of their own, so that no burst of writes displaces them.
//   - The state machine's lock guards a feed: Apply holds it for writing, and reads for reading.
package feed
