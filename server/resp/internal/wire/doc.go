// Package wire reads requests and writes replies in versions 2 and 3 of the Redis protocol. It also has the error texts that many commands
// share. It knows no command.
//
// A length is checked before memory is taken for it. An error never has a line break. See docs/decisions/0089-executor.md.
package wire
