// Package raftfsm is the state machine of a group. It applies the entries of the group's log to the
// records, answers reads, and writes and restores snapshots.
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
// Start reading at [FSM.ApplyBatch]. It calls state.apply, which runs the commands. Each change of
// a record then goes through state.change in gate.go.
package raftfsm
