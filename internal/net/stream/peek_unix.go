//go:build unix

package stream

import "syscall"

// peek copies the next bytes to next, without taking them. It returns 0 at the end of the connection, and
// EAGAIN if nothing has arrived.
func peek(fd uintptr, next []byte) (n int, err error) {
	for {
		n, _, err = syscall.Recvfrom(int(fd), next, syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		if err != syscall.EINTR {
			return n, err
		}
	}
}
