//go:build !race

package stream

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const direct = true

// read and write do not block, the socket being one that does not, so they do without
// telling Go's scheduler: it would look after threads that are on their way back already.
// The calls for sockets skip the checks that the kernel makes for files.

func read(fd uintptr, p []byte) (int, error)  { return call(unix.SYS_RECVFROM, fd, p) }
func write(fd uintptr, p []byte) (int, error) { return call(unix.SYS_SENDTO, fd, p) }

func call(number, fd uintptr, p []byte) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0, 0)
		switch errno {
		case 0:
			return int(n), nil
		case syscall.EINTR:
		default:
			return 0, errno
		}
	}
}
