package linkgauge

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

func kernelCounters(conn *net.TCPConn) (c Counters) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return c
	}
	_ = raw.Control(func(fd uintptr) { // of a closed socket nothing is known
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		c = Counters{
			Sent:       info.Data_segs_out,
			Lost:       info.Total_retrans - info.Dsack_dups,
			RoundTrip:  time.Duration(info.Rtt) * time.Microsecond,
			Backlog:    time.Duration(float64(info.Notsent_bytes) / float64(max(info.Pacing_rate, 1)) * float64(time.Second)),
			WindowWait: time.Duration(info.Rwnd_limited) * time.Microsecond,
		}
	})
	return c
}
