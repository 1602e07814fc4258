// Package forecast estimates the hit rate that a cache would have with half, twice and four times its memory.
//
// It samples keys by their hash, as SHARDS does (Waldspurger and others, FAST 2015), and replays their reads and writes on one simulated
// LRU cache per size. If one in n keys is sampled, each counts n times.
//
//	state machine → Sampler (each replica) → Batch → Model (the group's leader) → Counts → Combine (all groups) → Curve
//
// # Invariants
//
//   - The state machine only writes to a Sampler. Nothing here changes a result, a digest or a snapshot.
//   - A key is sampled with all of its events, or not at all. A full Sampler or Model halves the sampling rate of one rule.
//   - The sample estimates only the difference to the real hit rate. So it does not matter whether a hot key is in it.
//   - The package has no clock, goroutine or I/O. Times are in ms of cluster time, and sizes in logical bytes.
//
// See docs/decisions/0118-forecast.md.
package forecast
