package sockets

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// A Unix socket or an old kernel lacks some of these options. The socket then keeps the system's defaults.

func usageOf(fd uintptr) usage {
	var memory [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(memory))
	_, _, _ = unix.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_MEMINFO, uintptr(unsafe.Pointer(&memory)), uintptr(unsafe.Pointer(&size)), 0)
	return usage{
		sending:       int64(max(memory[unix.SK_MEMINFO_WMEM_QUEUED], memory[unix.SK_MEMINFO_WMEM_ALLOC])), // of TCP, and of a Unix socket
		received:      int64(memory[unix.SK_MEMINFO_RMEM_ALLOC]),
		receiveBuffer: int64(memory[unix.SK_MEMINFO_RCVBUF]),
	}
}

func setUnsentLimit(fd uintptr, bytes int64) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, int(bytes))
}

// setWindow limits what the peer may send ahead. Shrinking the buffer instead would drop bytes that the peer was allowed to send, and
// stall it for seconds.
func setWindow(fd uintptr, bytes int64) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP, int(bytes))
}

// setTuning says whether the kernel may enlarge the receive buffer, and the window with it.
func setTuning(fd uintptr, on bool) {
	lock := unix.SOCK_RCVBUF_LOCK
	if on {
		lock = 0
	}
	_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_BUF_LOCK, lock)
}
