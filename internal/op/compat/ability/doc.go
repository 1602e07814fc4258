// Package ability lists what operations need from a state beyond op.View, op.Records and op.State. Those interfaces are released, so
// they get no new methods.
//
// Package op asks a state for one of these interfaces as a whole (internal/op/state_abilities.go):
//
//	Reader     all states and views
//	Writer     all that store records: a group, a rehearsal, the executor, a slot of a backup
//	Group      the state that applies a group's log
//	GroupView  the view that reads it
//
// Package op imports this one. So each type parameter stands for the type of that name in op.
//
// To add an ability, add a method to one of the interfaces. The compiler then names each state that must answer it.
//
// # Invariants
//
//   - Each state of this module declares its interfaces with var _. A test in integration/rules checks that.
//   - A state without an ability says so in a method of its own. It embeds no defaults.
//   - A state of another module may have any subset of the methods, see internal/op/state_abilities_partial.go.
package ability
