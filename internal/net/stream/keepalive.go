package stream

import (
	"context"
	"math"
	"net"
	"sync/atomic"
	"time"
)

// KeepAliveSetting is Redis's name for the seconds of a [KeepAlive].
const KeepAliveSetting = "tcp-keepalive"

// DefaultKeepAlive is below the time after which common balancers and firewalls forget an idle connection, such as Azure's four minutes.
const DefaultKeepAlive = time.Minute

// MaxKeepAliveSeconds is the highest value that Redis takes.
const MaxKeepAliveSeconds = math.MaxInt32

const (
	// maxIdleSeconds is the most that Linux takes. It refuses more, and the socket would keep the system's default.
	maxIdleSeconds = math.MaxInt16
	// keepAliveProbes unanswered probes end a connection.
	keepAliveProbes = 3
)

// KeepAlive makes the system probe idle connections, as Redis's tcp-keepalive does. The probes keep firewalls from forgetting a
// connection. They also end the connection of a client whose machine is gone, after twice the idle time. Any goroutine may use it.
type KeepAlive struct{ seconds atomic.Int64 }

// NewKeepAlive returns one with [DefaultKeepAlive].
func NewKeepAlive() *KeepAlive {
	k := new(KeepAlive)
	k.SetSeconds(int64(DefaultKeepAlive / time.Second))
	return k
}

// Seconds returns how long a connection is idle before its first probe. With 0, there are no probes.
func (k *KeepAlive) Seconds() int64 { return k.seconds.Load() }

// SetSeconds applies to the connections that are accepted from now on, as in Redis.
func (k *KeepAlive) SetSeconds(seconds int64) { k.seconds.Store(seconds) }

// Listen opens a TCP port whose connections are probed. They keep their type.
func (k *KeepAlive) Listen(network, address string) (net.Listener, error) {
	withoutProbes := net.ListenConfig{KeepAlive: -1}
	l, err := withoutProbes.Listen(context.Background(), network, address)
	if err != nil {
		return nil, err
	}
	return probingListener{l, k}, nil
}

type probingListener struct {
	net.Listener
	keepAlive *KeepAlive
}

func (l probingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	tcp, isTCP := conn.(*net.TCPConn)
	seconds := min(l.keepAlive.Seconds(), maxIdleSeconds)
	if isTCP && seconds > 0 {
		// If this fails, the connection has ended, and its reader will notice.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable:   true,
			Idle:     time.Duration(seconds) * time.Second,
			Interval: time.Duration(max(seconds/keepAliveProbes, 1)) * time.Second,
			Count:    keepAliveProbes,
		})
	}
	return conn, err
}
