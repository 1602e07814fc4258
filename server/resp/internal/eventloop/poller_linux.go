package eventloop

import (
	"cmp"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Supported says whether this system has loops. Without them, every Run fails.
const Supported = true

// maxEvents is how many sockets one round serves at most.
const maxEvents = 256

// poller is an edge-triggered epoll instance. Go's own poller waits for its file descriptor, so no thread blocks in it.
type poller struct {
	fd   int
	file *os.File
	raw  syscall.RawConn // of file
}

func newPoller() (*poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	err = unix.SetNonblock(fd, true)
	p := &poller{fd: fd, file: os.NewFile(uintptr(fd), "epoll")}
	if err == nil {
		err = p.file.SetReadDeadline(time.Time{}) // fails unless Go's poller has taken the file
	}
	if err == nil {
		p.raw, err = p.file.SyscallConn()
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// add begins to watch a socket, and returns its file descriptor. Bytes that have arrived before are an event, too.
func (p *poller) add(socket syscall.RawConn) (fd int, err error) {
	closed := socket.Control(func(descriptor uintptr) {
		fd = int(descriptor)
		wanted := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET, Fd: int32(fd)}
		err = os.NewSyscallError("epoll_ctl", unix.EpollCtl(p.fd, unix.EPOLL_CTL_ADD, fd, &wanted))
	})
	return fd, cmp.Or(closed, err)
}

// remove fails only for a closed socket, which the kernel has removed by itself.
func (p *poller) remove(socket syscall.RawConn) {
	_ = socket.Control(func(fd uintptr) { _ = unix.EpollCtl(p.fd, unix.EPOLL_CTL_DEL, int(fd), nil) })
}

// run passes events to serve until the poller is closed.
func (p *poller) run(serve func([]event)) {
	ready := make([]unix.EpollEvent, maxEvents)
	events := make([]event, 0, maxEvents)
	_ = p.raw.Read(func(fd uintptr) (done bool) { // its error says that the poller is closed
		for n := maxEvents; n == maxEvents; {
			n = takeReady(fd, ready)
			events = reuse.Empty(events)
			for _, e := range ready[:n] {
				events = append(events, event{fd: e.Fd, readable: true, hungUp: e.Events&^unix.EPOLLIN != 0})
			}
			serve(events)
		}
		return false
	})
}

// takeReady does not block, so it need not tell Go's scheduler, and no signal interrupts it.
func takeReady(fd uintptr, ready []unix.EpollEvent) int {
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, fd, uintptr(unsafe.Pointer(&ready[0])), uintptr(len(ready)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

func (p *poller) close() { _ = p.file.Close() } // nothing is written to it
