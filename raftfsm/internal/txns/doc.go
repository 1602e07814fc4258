// Package txns holds what a group knows of transactions over several groups.
//
// A participant has a part of the transaction, and the home group has its decision. Each takes one of these ways:
//
//	part:      prepared, and locks its keys → finished → forgotten
//	decision:  has participants to finish → carried out, or ended → forgotten
//
// The state machine (txns.go in package raftfsm) takes each step by replacing a [Record] in the [Table]. An ended transaction has no
// record, only an outcome (ended.go). A snapshot has one block per record, and blocks of outcomes.
//
// The table has no clock, lock or limit of bytes. Its caller passes the group's time, and makes room first.
//
// # Invariants
//
//   - A record never changes, so snapshots and readers share it.
//   - A key is locked exactly while a prepared part names it. The caller prepares no second part with that key.
//   - The table forgets no record that has work left.
//   - [Table.Bytes] and [Table.Digest] are the sums over all records and outcomes, after each call.
//   - Records are forgotten by their due time and then by key, so all replicas forget the same one.
//
// See docs/decisions/0011-cross-group-transactions.md.
package txns
