package stream

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// acknowledged returns how many bytes the peer has confirmed, 0 for what is no TCP connection.
func acknowledged(conn net.Conn) (bytes uint64) {
	_ = control(conn, func(fd uintptr) { // of a closed socket nothing is known
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			bytes = info.Bytes_acked
		}
	})
	return bytes
}

// InTransit returns how many of the bytes written to conn the peer has not confirmed, 0 for what is no connection of the system. ok is
// false if conn is closed.
func InTransit(conn net.Conn) (n int, ok bool) {
	err := control(conn, func(fd uintptr) {
		if UnixPath(conn) != "" { // its peer has what was written, and SIOCOUTQ counts the kernel's buffers
			return
		}
		n, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) // it fails for a socket that is not TCP: its peer has what was written
	})
	return n, err == nil
}

// control calls f with the socket of conn, if it has one.
func control(conn net.Conn, f func(fd uintptr)) error {
	c, ok := conn.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(f)
}

func trafficOf(fd uintptr) (t Traffic, known bool) {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return t, false
	}
	t = Traffic{
		Ended:     info.State != unix.BPF_TCP_ESTABLISHED,
		Received:  time.Duration(info.Last_data_recv) * time.Millisecond,
		Sent:      time.Duration(info.Last_data_sent) * time.Millisecond,
		RoundTrip: time.Duration(info.Rtt) * time.Microsecond,
		Segments:  info.Data_segs_in,
	}
	if info.State == unix.BPF_TCP_CLOSE_WAIT {
		t.End = time.Duration(info.Last_ack_recv) * time.Millisecond
	}
	return t, true
}
