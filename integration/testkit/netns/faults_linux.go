package netns

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// The router sends the packets of a host with a fault to a TUN device, which this process reads. A packet passes the outbound lane of its
// source and the inbound lane of its destination. Then it is written back, and the router delivers it.

// Fault is what is wrong with a host's link. It applies to each direction separately. The zero value is a sound link.
type Fault struct {
	Loss   float64       // the share of packets that are dropped
	Delay  time.Duration // of each packet
	Jitter time.Duration // the most that chance adds to Delay. Packets keep their order
	Rate   int           // in bits per second; 0 is unlimited
	Ports  []int         // the TCP ports of the host whose packets are dropped
	// With Down, the link drops all packets for that time, works for Up, and so on.
	Down, Up time.Duration
}

const (
	// queueTime is how long packets may wait for a link with a Rate. Further ones are dropped.
	queueTime = 100 * time.Millisecond
	// lanePackets is how many packets a lane holds.
	lanePackets = 16384
	// impairTable is the router's routing table that leads to the TUN device.
	impairTable = "7"
)

// Impair replaces the fault of a host's link.
func (w *Network) Impair(p Place, f Fault) {
	w.t.Helper()
	if w.impairer == nil {
		w.startImpairer()
	}
	w.impairer.faults[p].Store(&activeFault{Fault: f, since: time.Now()})
	w.addRule("priority", impairRule, "from", w.Host(p), "lookup", impairTable)
	w.addRule("priority", impairRule, "to", w.Host(p), "lookup", impairTable)
}

func (w *Network) startImpairer() {
	w.t.Helper()
	name := w.prefix + "-tun"
	device, err := openTUN(name)
	if err != nil {
		w.t.Fatal(err)
	}
	w.impairer = newImpairer(device)
	w.t.Cleanup(w.impairer.close)
	w.ip("link", "set", name, "netns", w.router)
	w.ip("-n", w.router, "link", "set", name, "txqueuelen", fmt.Sprint(lanePackets), "up")
	w.ip("-n", w.router, "route", "add", "default", "dev", name, "table", impairTable)
	w.ip("-n", w.router, "rule", "add", "priority", returnRule, "iif", name, "lookup", "main")
}

// openTUN makes a device that lasts as long as its file.
func openTUN(name string) (*os.File, error) {
	fd, err := syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_CLOEXEC|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	var request [40]byte // struct ifreq
	copy(request[:syscall.IFNAMSIZ-1], name)
	binary.NativeEndian.PutUint16(request[syscall.IFNAMSIZ:], syscall.IFF_TUN|syscall.IFF_NO_PI)
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request)))
	if errno != 0 {
		syscall.Close(fd)
		return nil, fmt.Errorf("make the device %s: %w", name, errno)
	}
	return os.NewFile(uintptr(fd), name), nil
}

type activeFault struct {
	Fault
	since time.Time
}

// drops decides the fate of a packet from or to a port of the host.
func (f *activeFault) drops(port int, now time.Time) bool {
	isDown := f.Down > 0 && now.Sub(f.since)%(f.Down+f.Up) < f.Down
	return isDown || slices.Contains(f.Ports, port) || rand.Float64() < f.Loss
}

// packet is an IPv4 packet.
type packet []byte

// The two ends of a packet, in the order of its headers.
const (
	source      = 0
	destination = 1
)

const ipHeaderSize = 20

// place relies on the addresses of a network: their third octets begin at a multiple of places.
func (p packet) place(end int) Place { return Place(p[12+4*end+2] % places) }

// port returns 0 for other protocols than TCP.
func (p packet) port(end int) int {
	at := 4*int(p[0]&0x0f) + 2*end
	if p[9] != syscall.IPPROTO_TCP || len(p) < at+2 {
		return 0
	}
	return int(binary.BigEndian.Uint16(p[at:]))
}

// impairer owns a goroutine that reads the device, and one for each lane.
type impairer struct {
	device  *os.File
	faults  [places]atomic.Pointer[activeFault] // nil: none
	lanes   [places][2]lane                     // by the end of the packet that the place is
	closing chan struct{}
	running sync.WaitGroup
}

// lane is one direction of a link.
type lane struct {
	held chan heldPacket

	mu   sync.Mutex
	free time.Time // when the link has sent all that it has taken
}

type heldPacket struct {
	packet packet
	due    time.Time
}

func newImpairer(device *os.File) *impairer {
	m := &impairer{device: device, closing: make(chan struct{})}
	for p := range m.lanes {
		for end := range m.lanes[p] {
			l := &m.lanes[p][end]
			l.held = make(chan heldPacket, lanePackets)
			m.running.Go(func() { m.release(l, end) })
		}
	}
	m.running.Go(m.read)
	return m
}

func (m *impairer) read() {
	buffer := make([]byte, 64<<10)
	for {
		n, err := m.device.Read(buffer)
		if err != nil {
			return
		}
		if n >= ipHeaderSize && buffer[0]>>4 == 4 {
			m.enter(slices.Clone(buffer[:n]), source)
		}
	}
}

// enter puts a packet on the link of one of its ends.
func (m *impairer) enter(p packet, end int) {
	f := m.faults[p.place(end)].Load()
	if f == nil {
		m.leave(p, end)
		return
	}
	now := time.Now()
	if f.drops(p.port(end), now) {
		return
	}
	l := &m.lanes[p.place(end)][end]
	sent, fits := l.transmit(len(p), f.Rate, now)
	if !fits {
		return
	}
	select {
	case l.held <- heldPacket{p, sent.Add(f.Delay + rand.N(f.Jitter+1))}:
	default:
	}
}

// leave takes a packet that has passed the link of one of its ends.
func (m *impairer) leave(p packet, end int) {
	if end == source {
		m.enter(p, destination)
		return
	}
	_, _ = m.device.Write(p) // a network may lose packets
}

// transmit returns when the last bit of a packet is on the link.
func (l *lane) transmit(bytes, rate int, now time.Time) (sent time.Time, fits bool) {
	if rate == 0 {
		return now, true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting := max(l.free.Sub(now), 0)
	if waiting > queueTime {
		return now, false
	}
	l.free = now.Add(waiting + time.Duration(8*bytes)*time.Second/time.Duration(rate))
	return l.free, true
}

// release passes on the packets of a lane when they are due.
func (m *impairer) release(l *lane, end int) {
	for {
		select {
		case next := <-l.held:
			time.Sleep(time.Until(next.due))
			m.leave(next.packet, end)
		case <-m.closing:
			return
		}
	}
}

func (m *impairer) clear() {
	for p := range m.faults {
		m.faults[p].Store(nil)
	}
}

func (m *impairer) close() {
	close(m.closing)
	m.device.Close()
	m.running.Wait()
}
