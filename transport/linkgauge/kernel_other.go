//go:build !linux

package linkgauge

import "net"

func kernelCounters(*net.TCPConn) Counters { return Counters{} }
