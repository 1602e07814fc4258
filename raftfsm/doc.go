// Package raftfsm is the state machine of a group: it applies the entries of Raft's log to a hash map with an LRU list, answers reads,
// and takes snapshots. This package has the [FSM], which is Raft's calls and the lock. The layers are in the folder internal. Each
// imports only those below it:
//
//	snapshot   writes a state while it goes on, and loads one
//	state      runs the commands of an entry: sessions, transactions, splits, restores
//	view       shows a state to reads
//	limits     admits a write, and evicts
//	records    the records, their versions and the digest; a row for each kind of record
//	lru        (a top-level package) the hash map in table.go, and the LRU list in order.go
//
// # The way of a SET
//
//  1. [FSM.Apply] decodes the whole entry, and takes the lock (apply.go).
//  2. State.Apply advances the time, and runs each command, at most once in its session (state/apply.go).
//  3. op.Set.Apply checks its condition, and calls State.Store (state/store.go).
//  4. Admission.AdmitRecord removes expired records. It refuses the write if eviction cannot free enough (limits/admit.go).
//  5. Table.Put goes through the gate (records/gate.go). The gate takes a version, and updates the digest, the counts and the feed. It
//     calls lru.Cache.Put, which puts the record into the hash map, and at the young end of the LRU list.
//  6. The Evictor removes records from the old end until the group is within its limit (limits/evict.go).
//  7. The FSM notes the digest, releases the lock, and wakes those who wait for the index.
//
// # The way of a GET
//
//  1. [Lookups.Read] takes the read lock, and searches the hash map for several keys at once (lookups.go). Other reads come by reads.go.
//  2. The View hides an expired or flushed record, and counts the hit (view/view.go).
//  3. The View marks the record as read. It does not move it in the LRU list, because the other replicas would not.
//  4. The leader later logs the key as a touch. Order.Touch then moves the record at all replicas (records/order.go).
//
// # Invariants
//
// Replicas that have applied the same log have the same state, even the same order of eviction.
// Their digests are then equal. So Apply depends only on the entries before it. It uses no clock,
// no random numbers, no order of Go's maps, and no configuration except the first settings. Its only I/O is to read earlier entries
// again at the end of a restore, see state/refills.go.
//
// An entry is applied as a whole or not at all. If a replica cannot read an entry, it halts and
// keeps the state before that entry. If it skipped the entry, it would silently differ from the
// other replicas.
package raftfsm
