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
//
// # The bookkeeping of rules
//
//   - Rules are in the cluster map. Each leader copies them into its group's log, with the group's number of slots.
//   - Each rule has a partition in lru: lists in order of use, and a heap for volatile-ttl. A record does not store its partition. A radix
//     tree for each database finds it from the key. A tournament tree finds the partition with the least recently used victim
//     (lru/coldest.go). Sampling, as in Redis, would rarely find the keys of a small prefix.
//   - Sweeps apply changed rules, the oldest record first. A range of stamps says which records are left. Keys that cannot be evicted are
//     in a list, too, so they have an order when a rule changes.
//   - Pages count where their root does. A table has the bytes of each collection's pages. Eviction removes the root, and the pages go as
//     after a delete.
//   - Quotas are checked before a write, by its estimated net growth. So a transaction cannot fail halfway.
//   - Eviction runs after a command, first for quotas, then for the group. It passes over collections that a transaction has locked.
//   - A group may exceed its limit by 1/32 while rules are being applied, and by as much for sessions and transactions. Otherwise a full
//     group could not delete across groups.
//   - A flush gets its rules from the meta group, in the entry that logs it. So a node with an old map cannot remove protected prefixes.
//
// Without rules, and under volatile-allstrings-lru or volatile-allstrings-lfu, none of this applies, so logs from before feature level 42
// replay unchanged.
//
// Snapshot format 8 adds the rules and the range of stamps. It is written only if there are any. Counts are rebuilt from the records.
//
// # The lists of keys with a TTL
//
//   - Under the default policy, each list of a partition has a twin for the keys with a TTL (lru/volatile.go). Below the quarter, the older of their two oldest
//     keys is the candidate.
//   - Evictable keys under all rules count towards the quarter, so a cache with its own rule displaces no state either.
//   - A key is old, for the laps over reads, by the order of either twin. Otherwise the only key with a TTL would never be.
//   - Lists and counts follow from the records, so snapshots need nothing new.
//   - While rules are being applied, the count is too low. A group that has used up its margin classifies more records before it evicts a
//     key without a TTL.
//
// # The queues of S3-FIFO
//
// The lfu policies use S3-FIFO, with three queues:
//
//   - New records are evicted first, while they take over a tenth of the bytes.
//   - Used records were written again, touched, or came back soon after their eviction.
//   - Evicted keys are remembered by two bytes of their hash.
package eviction
