package linkgauge

import (
	"encoding/binary"
	"net"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// Counters describe the sending side of one connection. They are zero if the system does not tell.
type Counters struct {
	// Sent and Lost count packets with data. They wrap around.
	Sent, Lost uint32
	// RoundTrip is the kernel's estimate, and Backlog how long the unsent bytes will take.
	RoundTrip, Backlog time.Duration
	// WindowWait is the total time for which the receiver has had no room.
	WindowWait time.Duration
}

// Simulated is a connection that has its own counters.
type Simulated interface{ Counters() Counters }

// CountersOf returns those of a connection without TLS.
func CountersOf(conn net.Conn) Counters {
	switch conn := conn.(type) {
	case *net.TCPConn:
		return kernelCounters(conn)
	case Simulated:
		return conn.Counters()
	}
	return Counters{}
}

func (c Counters) since(earlier Counters) clusterop.Packets {
	if c.Sent == 0 { // nothing is known
		return clusterop.Packets{}
	}
	return clusterop.Packets{Sent: int64(c.Sent - earlier.Sent), Lost: int64(int32(c.Lost - earlier.Lost))}
}

// AppendTo appends Sent and Lost, as the reply to a ping has them.
func (c Counters) AppendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, c.Sent)
	return binary.LittleEndian.AppendUint32(b, c.Lost)
}

// DecodeCounters reads the reply to a ping, which may be empty.
func DecodeCounters(reply []byte) Counters {
	if len(reply) < 8 {
		return Counters{}
	}
	return Counters{Sent: binary.LittleEndian.Uint32(reply), Lost: binary.LittleEndian.Uint32(reply[4:])}
}
