package main

import (
	"bytes"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The relay forwards TCP connections, and holds their bytes back. It is one thread that waits in ppoll, for two reasons: the timers of
// an idle Go process fire up to 1 ms late, and the relay shares its processors with the systems that are measured.

const (
	// relayWindow is how many bytes one direction holds before it stops reading.
	relayWindow = 4 << 20
	// relayNap is the longest wait, and so the time that stopping takes.
	relayNap = 50 * time.Millisecond
)

// relay belongs to the goroutine of run, except for stopping.
type relay struct {
	delay     time.Duration // one way
	entrances []entrance
	lanes     []*lane
	polled    []unix.PollFd // the entrances, then the source and the sink of each lane
	buffer    []byte
	report    relayReport
	stopping  atomic.Bool
}

type entrance struct {
	listener int
	target   string
}

// lane is one direction of a connection.
type lane struct {
	source, sink int
	reverse      *lane
	packets      []packet
	bytes        int  // in packets
	ended        bool // nothing more is read
	blocked      bool // the sink is full
}

// packet is the result of one read. Without bytes, it is the end of the stream.
type packet struct {
	bytes    []byte
	received time.Time
}

// startRelay returns an address for each target. Bytes take delay longer through it, in each direction.
func startRelay(targets []string, delay time.Duration) (entrances []string, stop func() relayReport, err error) {
	r := &relay{delay: delay, buffer: make([]byte, 256<<10)}
	for _, target := range targets {
		address, err := r.listen(target)
		if err != nil {
			r.close()
			return nil, nil, fmt.Errorf("starting the relay: %w", err)
		}
		entrances = append(entrances, address)
	}
	ended := make(chan relayReport, 1)
	go func() { ended <- r.run() }()
	return entrances, func() relayReport {
		r.stopping.Store(true)
		return <-ended
	}, nil
}

func (r *relay) listen(target string) (address string, err error) {
	listener, err := net.Listen("tcp", "127.0.0.2:0") // on 127.0.0.1, it could take a port that was chosen for a node
	if err != nil {
		return "", err
	}
	defer listener.Close()
	fd, err := duplicate(listener.(syscall.Conn))
	if err != nil {
		return "", err
	}
	r.entrances = append(r.entrances, entrance{fd, target})
	return listener.Addr().String(), nil
}

// duplicate returns a non-blocking descriptor of the socket that Go's poller does not watch.
func duplicate(socket syscall.Conn) (fd int, err error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(original uintptr) { fd, err = unix.FcntlInt(original, unix.F_DUPFD_CLOEXEC, 0) })
	if closed != nil {
		return 0, closed
	}
	return fd, err
}

func (r *relay) run() relayReport {
	runtime.LockOSThread()                             // the thread ends with this goroutine
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0) // a failure shows in the report
	defer r.close()
	before := threadTime()
	for !r.stopping.Load() {
		r.wait()
		for i, l := range r.lanes {
			if r.polled[len(r.entrances)+2*i].Revents != 0 {
				l.receive(r.buffer)
			}
			r.deliver(l)
		}
		r.dropFinished()
		for i, e := range r.entrances {
			if r.polled[i].Revents != 0 {
				r.accept(e)
			}
		}
	}
	r.report.cpu = threadTime() - before
	return r.report
}

func threadTime() time.Duration {
	var spent unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &spent) // every thread has this clock
	return time.Duration(spent.Nano())
}

// wait returns when a socket is ready or a packet is due, and sometimes earlier.
func (r *relay) wait() {
	r.polled = r.polled[:0]
	for _, e := range r.entrances {
		r.poll(e.listener, unix.POLLIN, true)
	}
	nap := relayNap
	for _, l := range r.lanes {
		r.poll(l.source, unix.POLLIN, !l.ended && l.bytes < relayWindow)
		r.poll(l.sink, unix.POLLOUT, l.blocked)
		if len(l.packets) > 0 && !l.blocked {
			nap = min(nap, r.delay-time.Since(l.packets[0].received))
		}
	}
	timeout := unix.NsecToTimespec(int64(max(nap, 0)))
	// A raw call keeps Go's scheduler from waking other threads at each wait. Its signals still interrupt the call.
	_, _, _ = unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&r.polled[0])), uintptr(len(r.polled)), uintptr(unsafe.Pointer(&timeout)), 0, 0, 0)
}

func (r *relay) poll(fd int, event int16, wanted bool) {
	if !wanted {
		fd = -1 // ppoll skips it
	}
	r.polled = append(r.polled, unix.PollFd{Fd: int32(fd), Events: event})
}

// accept connects a caller to the target. If the target does not listen yet, it closes the caller's connection.
func (r *relay) accept(e entrance) {
	near, _, err := unix.Accept4(e.listener, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	if err != nil {
		return
	}
	far, err := dialDescriptor(e.target)
	if err != nil {
		unix.Close(near)
		return
	}
	_ = unix.SetsockoptInt(near, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) // it fails only for a broken connection
	there := &lane{source: near, sink: far}
	there.reverse = &lane{source: far, sink: near, reverse: there}
	r.lanes = append(r.lanes, there, there.reverse)
}

func dialDescriptor(address string) (int, error) {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return duplicate(conn.(syscall.Conn))
}

func (l *lane) receive(buffer []byte) {
	n, err := unix.Read(l.source, buffer)
	if err == unix.EAGAIN {
		return
	}
	n = max(n, 0)
	l.ended = n == 0
	l.bytes += n
	l.packets = append(l.packets, packet{bytes.Clone(buffer[:n]), time.Now()})
}

// deliver writes the packets that are due, as far as the sink takes them.
func (r *relay) deliver(l *lane) {
	for len(l.packets) > 0 {
		held := time.Since(l.packets[0].received)
		if held < r.delay {
			return
		}
		l.blocked = !l.write(&l.packets[0])
		if l.blocked {
			return
		}
		l.packets = l.packets[1:]
		r.report.packets++
		r.report.held += held
	}
}

// write reports whether nothing of the packet is left. A broken sink drops it.
func (l *lane) write(p *packet) (whole bool) {
	if len(p.bytes) == 0 {
		_ = unix.Shutdown(l.sink, unix.SHUT_WR) // it fails only for a broken connection
		return true
	}
	n, err := unix.Write(l.sink, p.bytes)
	if err == unix.EAGAIN {
		return false
	}
	if err != nil {
		l.ended = true
		n = len(p.bytes)
	}
	l.bytes -= n
	p.bytes = p.bytes[n:]
	return len(p.bytes) == 0
}

// finished reports whether both directions of the connection are over.
func (l *lane) finished() bool {
	return l.ended && l.reverse.ended && len(l.packets)+len(l.reverse.packets) == 0
}

func (r *relay) dropFinished() {
	for _, l := range r.lanes {
		if l.finished() {
			unix.Close(l.source)
		}
	}
	r.lanes = slices.DeleteFunc(r.lanes, (*lane).finished)
}

func (r *relay) close() {
	for _, e := range r.entrances {
		unix.Close(e.listener)
	}
	for _, l := range r.lanes {
		unix.Close(l.source)
	}
}
