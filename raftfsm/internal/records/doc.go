// Package records holds the records of a group: the hash map with its LRU list, and all that follows from it. It knows no limit, session
// or transaction. See docs/decisions/0034-kinds-and-the-gate.md.
//
//	table.go    the [Table], and how to find a record
//	write.go    Put, Amend and Remove
//	gate.go     the one function that changes a record
//	kinds.go    a row for each special kind of record. Its code is in kind_*.go
//	order.go    touches and evictions
//	flush.go    flushes
//
// # Invariants
//
//   - Only the gate changes a record. Other packages get the cache as a [Cache], which has no such methods.
//   - The cache, the owned slots, the versions and the settings are the same on all replicas. Counts and indexes follow from them, and are
//     built again when a snapshot is loaded.
//   - The order of changes is in the digest and in the feed. It must stay as released.
//   - The cache also has expired and flushed records until they are removed. [Table.Absent] tells.
//   - Any change may move the values of other records. Find a record again after it.
//   - The state machine's lock guards a table.
package records
