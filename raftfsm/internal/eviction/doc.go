// Package eviction decides whether a write fits into a group, and which record leaves a full one. It removes nothing: package raftfsm
// does that, in evict.go. docs/decisions/0095-eviction-rules.md gives the reasons.
//
//	partitions.go  counts the bytes under each rule
//	limits.go      computes the limits from the usage
//	victim.go      chooses the next record
//	locks.go       bounds the locks of Redis clients
//	errors.go      has the texts of refusals
//	behavior.go    names the differences between feature levels
//
// # Invariants
//
//   - Every answer follows from the log alone, so all replicas evict the same records.
//   - Constants and error texts are part of the log's meaning. A change needs a switch in [Behavior].
//     TestFullCacheReplaysAsReleased compares them with each release.
//   - The counts follow from the records and the settings. No snapshot or digest has them.
//   - A write is admitted if it fits beside the unevictable bytes. Eviction comes afterwards, so a refused write evicts nothing.
//   - A [Selector] changes state: it classifies records, and counts locked collections as used. Only Apply may call it.
//
// # The order of eviction
//
//  1. Keys of a prefix that the command has taken over its quota.
//  2. Expired and flushed records, the pages of removed collections, and ended sessions.
//  3. Events of outboxes beyond a quarter of the limit.
//  4. Under the default policy, keys with a TTL while they hold over a quarter of the limit.
//  5. The least recently used among the victims that each rule's policy names.
//  6. The records that the current command has written.
//
// Protected records stay, and so do collections that a transaction has locked.
//
// # Each way over a limit
//
//	cause                                   by at most
//	a lowered limit                         the difference; each entry and sweep evicts some
//	changed rules are being applied         1/32
//	sessions and transactions under rules   1/32
//	sessions and transactions alone         1/32 or 128 KiB, until the next record is stored
//	records of elections and splits         their size, until the next record is stored
//	a script that has already written       1/16
//	a write that only removes or moves      what it needs
//	staged writes                           the limit again and 32 MiB, until they commit
//	prepared transactions                   the evictable bytes, until they commit
package eviction
