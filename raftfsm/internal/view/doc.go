// Package view shows a state to reads, at the time of the reader's clock.
//
// # Invariants
//
//   - A view changes no record. It only notes uses, counts hits, and reports to the sampler. No write depends on these.
//   - A view and its values are valid only between Open and Close, under the state machine's read lock.
//   - A record that is expired at the reader's time is absent, even if no entry has removed it.
package view
