// Package touches decides when the reads of a replica enter the log. A touch is a key in an entry, and moves its record to the young end
// of the LRU list on all replicas.
//
//	a read sets a bit ─▶ a follower's lap ─▶ the leader's bit ─▶ Collector.BeforeEntry ─▶ the log ─▶ the bits are cleared
//
// A read waits in its record's bit, so no queue can drop it. A lap is one pass over all bits. The leader logs a touch:
//
//   - just before the record could be evicted;
//   - in laps that new keys drive, which keep the order close to that of an exact LRU;
//   - in laps that time drives, within a budget. So reads keep their order while nobody writes, and survive the leader.
//
// The package owns no goroutine, clock or socket. See docs/decisions/0117-order-of-use.md.
package touches
