package stream

import "golang.org/x/sys/unix"

// shutDown reports whether the end of a connection has arrived, perhaps behind unread bytes.
func shutDown(fd uintptr) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	for {
		if n, err := unix.Poll(fds, 0); err != unix.EINTR {
			return n > 0
		}
	}
}
