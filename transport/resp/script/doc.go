// Package script runs the Lua scripts of Redis clients in a sandbox. A script sees its keys, its arguments, and the answers of its [Host].
// It has no clock, no files, and no access to other scripts.
//
// Each run has a limit of steps and of live memory. Both are counted, not measured, so the same script ends at the same point on every
// machine. The evaluator and Lua's libraries are internal packages. This package adds the table redis, converts replies, and shares
// processors and memory between runs. See docs/decisions/0021-scripts.md.
//
// # The counting of limits
//
//   - An instruction is one step. Work that grows with its input counts more: copying, matching, sorting, and long chains of colliding
//     keys.
//   - Only live memory counts. A run adds up its allocations. Whenever the sum has doubled, it visits all values that it can reach, and
//     continues with their size. Near the limit, it does so after each sixteenth of the limit, so it can exceed the limit by that much.
//   - Each element of a reply raises the limits on steps and memory.
//   - A substring is a copy. Otherwise it would keep a long string alive, uncounted.
//   - Calls between Lua functions do not use Go's stack.
//   - A run reuses the first objects of the previous one, up to 200 KiB. It stops that before it first visits its values, so these objects
//     keep no uncounted memory alive.
//   - At most 512 scripts run per node. They share a part of the client memory, and take turns of 0.5 ms on half of the CPUs.
//   - Globals and libraries are read-only, and cjson's settings are reset for each run. So machines can be reused.
package script
