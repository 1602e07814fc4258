// Package sockets bounds the memory that the kernel has for a node's client connections. cgroup v2 charges that to the process.
//
//   - Unsent bytes: each socket gets an equal part of a share, and busy ones get what the others leave. Bytes in flight are not
//     limited, so a distant client keeps its speed.
//   - Receive buffers: those that the kernel has enlarged divide a second share.
//   - Each part has a minimum, so very many stalled sockets can exceed the shares. If the process then lacks memory, the fullest are reset.
//
// Only Linux shows and limits these buffers. See docs/decisions/0096-memory-of-nodes.md.
package sockets

import (
	"cmp"
	"math/bits"
	"net"
	"slices"
	"sync"
	"syscall"
)

// Sizes in bytes.
const (
	minUnsent, maxUnsent = 32 << 10, 4 << 20
	// ampleUnsent is enough for few system calls.
	ampleUnsent = 512 << 10
	// minReceive is Linux's first receive buffer.
	minReceive = 128 << 10
	// harmless is how much a socket may have without ever being reset.
	harmless = 16 << 10
)

// usage is what the kernel has for a socket, in bytes.
type usage struct {
	sending, received int64
	receiveBuffer     int64 // the limit of received
}

func (u usage) bytes() int64 { return u.sending + u.received }

type socket struct {
	conn net.Conn
	raw  syscall.RawConn

	now, before usage // at the last two sweeps
	unsentLimit int64
	clamped     bool // its receive window
	frozen      bool // its receive buffer
	quietSweeps int  // that are left until it is no sender
	closed      bool
}

// Set is the accepted sockets of some listeners. One goroutine may call its methods, beside those that accept.
type Set struct {
	// Share is how many bytes all sockets have for each direction.
	Share int64

	mu   sync.Mutex
	open []*socket // the oldest first
}

// Watch returns a listener whose connections join the set. They keep their type. With a nil set, it returns l.
func (s *Set) Watch(l net.Listener) net.Listener {
	if s == nil {
		return l
	}
	return listener{l, s}
}

type listener struct {
	net.Listener
	set *Set
}

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.set.add(conn)
	}
	return conn, err
}

func (s *Set) add(conn net.Conn) {
	system, isSocket := conn.(syscall.Conn)
	if !isSocket {
		return
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return // its reader gets the same error
	}
	x := &socket{conn: conn, raw: raw}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(s.open, x)
	x.limitUnsent(s.part(len(s.open)))
}

// part divides the share. It rounds down to a power of two, so that it seldom changes.
func (s *Set) part(sockets int) int64 {
	exact := s.Share / int64(max(sockets, 1))
	return (1 << bits.Len64(uint64(exact))) / 2
}

// Sweep measures all sockets, and adjusts their limits. It returns their number and their bytes.
func (s *Set) Sweep() (count int, bytes int64) {
	all := s.list()
	var total usage
	var senders, enlarged int
	for _, x := range all {
		x.measure()
		total.sending += x.now.sending
		total.received += x.now.received
		if x.isSender() {
			senders++
		}
		if x.now.receiveBuffer > minReceive {
			enlarged++
		}
	}
	for _, x := range all {
		unsent := s.part(len(all))
		if x.isSender() && total.sending < s.Share {
			unsent = max(unsent, min(s.part(senders), ampleUnsent))
		}
		x.limitUnsent(unsent)
		x.limitReceive(max(s.part(enlarged), minReceive), total.received > s.Share/2)
	}
	return len(all), total.bytes()
}

// list forgets the sockets that are known to be closed, and returns the others.
func (s *Set) list() []*socket {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = slices.DeleteFunc(s.open, func(x *socket) bool { return x.closed })
	return slices.Clone(s.open)
}

// ResetStalled frees up to so many bytes, and returns how many sockets it has reset. It takes those that have not shrunk between the last
// two sweeps, and first those whose clients do not read.
func (s *Set) ResetStalled(bytes int64) (count int) {
	stalled := slices.DeleteFunc(s.list(), func(x *socket) bool { return x.before.bytes() <= harmless || x.now.bytes() < x.before.bytes() })
	slices.SortFunc(stalled, func(a, b *socket) int {
		return cmp.Or(cmp.Compare(b.now.sending, a.now.sending), cmp.Compare(b.now.received, a.now.received))
	})
	for ; count < len(stalled) && bytes > 0; count++ {
		bytes -= stalled[count].now.bytes()
		stalled[count].reset()
	}
	return count
}

// ResetNewest leaves so many sockets open, and returns how many it has reset. Call Sweep first.
func (s *Set) ResetNewest(keep int) (count int) {
	all := s.list()
	newest := all[min(keep, len(all)):]
	for _, x := range newest {
		x.reset()
	}
	return len(newest)
}

func (x *socket) control(f func(fd uintptr)) {
	err := x.raw.Control(f)
	x.closed = err != nil
}

func (x *socket) measure() {
	x.before = x.now
	x.now = usage{}
	x.control(func(fd uintptr) { x.now = usageOf(fd) })
	x.quietSweeps = max(x.quietSweeps-1, 0)
	if x.now.sending > harmless {
		x.quietSweeps = senderSweeps
	}
}

// senderSweeps is for how long a socket counts as a sender. A sweep sees only few of its replies.
const senderSweeps = 10

func (x *socket) isSender() bool { return x.quietSweeps > 0 }

func (x *socket) limitUnsent(bytes int64) {
	bytes = min(max(bytes, minUnsent), maxUnsent)
	if bytes != x.unsentLimit {
		x.unsentLimit = bytes
		x.control(func(fd uintptr) { setUnsentLimit(fd, bytes) })
	}
}

// limitReceive repeats an unchanged limit, because the kernel sometimes computes the window anew. TCP never takes back a window that it
// has offered, so no buffer may grow while the node is behind with reading.
func (x *socket) limitReceive(bytes int64, behind bool) {
	exceeds := x.now.receiveBuffer > bytes
	if frozen := exceeds || behind; frozen != x.frozen {
		x.frozen = frozen
		x.control(func(fd uintptr) { setTuning(fd, !frozen) })
	}
	if exceeds || x.clamped {
		x.clamped = exceeds
		x.control(func(fd uintptr) { setWindow(fd, min(bytes, x.now.receiveBuffer)) })
	}
}

// reset drops what is unsent. After a plain close, the kernel would keep that.
func (x *socket) reset() {
	if tcp, isTCP := x.conn.(*net.TCPConn); isTCP {
		_ = tcp.SetLinger(0) // it fails only for a closed socket
	}
	_ = x.conn.Close() // its owner notices that at the next read or write
	x.closed = true
}
