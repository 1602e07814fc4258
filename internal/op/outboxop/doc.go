// Package outboxop has the operations on outboxes: events that transactions emit, and that groups of consumers read.
//
// # Invariants
//
//   - An outbox has one part in each slot. An event is in the slot of its key, so it commits with the writes of that key.
//   - The events of a part have consecutive numbers. There is no order between parts.
//   - One consumer of a group has the lease of a part at a time.
package outboxop
