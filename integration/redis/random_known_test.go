package redis

import (
	"slices"
	"strings"
)

// All known differences that random programs avoid between Redis and Ringraft.

// leftOut reports whether a command must not be added to a step.
func (d *redisDice) leftOut(command []string) bool {
	is := func(names string) bool { return slices.Contains(strings.Fields(names), command[0]) }
	switch {
	case d.watching && is("XGROUP XREADGROUP XACK XCLAIM XAUTOCLAIM"):
		return true // A change of a consumer group aborts the transaction only in Ringraft.
	case (d.watching || d.events) && is("SETBIT BITFIELD"):
		return true // If the bits stay the same, only Ringraft aborts the transaction, and sends an event.
	case d.watching && (is("LTRIM") || is("LMOVE BLMOVE RPOPLPUSH") && command[1] == command[2]):
		return true // If the list stays the same, only Redis aborts the transaction.
	}
	return false
}
