//go:build !linux

package stream

import (
	"net"
)

// acknowledged is not known: only bytes that leave the process are progress.
func acknowledged(net.Conn) uint64 { return 0 }

// InTransit is not known: what was written counts as confirmed.
func InTransit(net.Conn) (n int, ok bool) { return 0, true }

func trafficOf(uintptr) (t Traffic, known bool) { return t, false }
