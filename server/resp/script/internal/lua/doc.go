// Package lua evaluates Lua 5.1 within limits of steps and memory. See docs/decisions/0021-scripts.md.
//
// [Compile] parses a text with gopher-lua's parser, and translates the syntax tree to instructions of a register machine. A [State] runs
// them. The package has no library functions: the host adds them as [Builtin] values.
//
// These invariants make the limits hold:
//
//   - Each instruction is one step. Work that grows with its input counts further steps, through [State.Work].
//   - Memory is counted before it is allocated, through [State.Allocate].
//   - Each live value can be reached from the stack, or was allocated by a builtin that has not returned yet.
//   - Nothing depends on addresses, clocks or the order of Go's maps.
//
// Errors travel as panics from the place that raises them to [State.Try] or [State.Run]. No panic leaves Run.
package lua
