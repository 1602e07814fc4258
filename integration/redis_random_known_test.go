package integration

import (
	"slices"
	"strings"
)

// All known differences that random programs avoid: between versions of Redis, and between Redis and Ringraft.

// leftOut reports whether a command must not be added to a step.
func (d *redisDice) leftOut(s programStep, command []string) bool {
	is := func(names string) bool { return slices.Contains(strings.Fields(names), command[0]) }
	switch {
	case s.inLua() && is("BLPOP BRPOP BLMOVE BZPOPMIN BZPOPMAX"):
		return true // Redis 7.0 refuses these. Redis 7.2 and Ringraft run them.
	case d.watching && is("XGROUP XREADGROUP XACK XCLAIM XAUTOCLAIM"):
		return true // A change of a consumer group aborts the transaction only in Ringraft.
	case (d.watching || d.events) && is("SETBIT BITFIELD"):
		return true // If the bits stay the same, only Ringraft aborts the transaction, and sends an event.
	case d.watching && (is("LTRIM") || is("LMOVE BLMOVE RPOPLPUSH") && command[1] == command[2]):
		return true // If the list stays the same, only Redis aborts the transaction.
	}
	return false
}

// withConsumer creates the consumer of a command first. If the command finds no entry, Redis 7.0 does not create it, but Redis 7.2 does.
func withConsumer(command []string) [][]string {
	key := command[1]
	switch command[0] {
	case "XREADGROUP":
		key = command[len(command)-2]
	case "XCLAIM", "XAUTOCLAIM":
	default:
		return [][]string{command}
	}
	return [][]string{{"XGROUP", "CREATECONSUMER", key, command[2], command[3]}, command}
}
