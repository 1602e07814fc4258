// Package script runs the Lua scripts of Redis clients in a sandbox. A script sees its keys, its arguments, and the answers of its [Host].
// It has no clock, no files, and no access to other scripts.
//
// Each run has a limit of steps and of live memory. Both are counted, not measured, so the same script ends at the same point on every
// machine. The evaluator and Lua's libraries are internal packages. This package adds the table redis, converts replies, and shares
// processors and memory between runs. See docs/decisions/0021-scripts.md.
package script
