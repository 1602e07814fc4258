// Package group is the core of one replica of a data group: its state machine, its Raft instance and its batcher.
//
// Package hosting creates a [Group] with [New], builds the parts of the other mechanisms around it, and calls [Group.Start]. This package
// knows those parts only as [Hooks].
//
// An operation reaches the log in one of two ways (propose.go):
//
//   - [Group.Propose] adds it to the batcher's next entry, with the marks of its keys. Clients' writes go this way.
//   - [Group.ProposeAlone] and [Group.ProposeStep] give it an entry of its own, without marks. Steps of splits and restores go this way.
//
// clock.go has the time of each entry. placement.go reads the group's part of the cluster map.
//
// # Invariants
//
//   - The time of an entry is never before that of the applied entries.
//   - Settings reach the state machine only through the log.
//   - A replica never closes itself. It asks its node, by a function in [Config].
//   - [Group.Close] waits for the background tasks before it closes Raft.
//
// See docs/internals/architecture.md.
package group
