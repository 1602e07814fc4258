// Package raftfsm is the state machine of a group. It applies the entries of the group's log to the
// records, answers reads, and writes and restores snapshots.
//
// # Where to start
//
//	the hash map   lru/table.go, as records.cache
//	the LRU list   lru/order.go, in the same cache
//	Apply          apply.go
//	eviction       internal/eviction chooses a key, and evict.go removes it
//
// # Invariants
//
// Replicas that have applied the same log have the same state, even the same order of eviction.
// Their digests are then equal. So Apply depends only on the entries before it. It uses no clock,
// no random numbers, no order of Go's maps, and no configuration except the first settings. Its only I/O is to read earlier entries
// again at the end of a restore, see refills.go.
//
// An entry is applied as a whole or not at all. If a replica cannot read an entry, it halts and
// keeps the state before that entry. If it skipped the entry, it would silently differ from the
// other replicas.
//
// # The way of a write
//
//	FSM.Apply → state.once → Apply in package op → state.Store → evictor.admitRecord → records.change → evictor.evict
//	apply.go    once.go                            store.go      admit.go              gate.go          evict.go
//
// A read runs on a view (view.go, lookups.go).
//
// # The parts of a state
//
// Operations see a state as one op.State (abilities.go). Each of its parts uses only those above it in this list. The one exception is
// evictor.pages.
//
//	command         the command being applied               command.go
//	sessions.Table  answers for repeated writes             internal/sessions
//	txns.Table      prepared and decided transactions       internal/txns
//	feed.Feed       the last changes, and waiting reads     internal/feed
//	records         cache, versions, digest, counts         records.go, gate.go
//	flushes         hides and removes flushed records       flush.go, internal/flushmark
//	evictor         limit, quotas, expiry and eviction      admit.go, evict.go, expire.go, clientlocks.go
//	backupRestore   the records that a backup brings        backuprestore.go, refills.go
//
// dictionaries.go keeps the dictionaries of compressed values, and decompress.go gives operations the plain values.
//
// snapshot.go writes a snapshot, and restore.go reads one. internal/snapfile has its format. Splits are in ownership.go and
// inherit.go.
package raftfsm
