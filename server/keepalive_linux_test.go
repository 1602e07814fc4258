package server

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/certs"
)

// acceptedProbes describes the keepalive options at the node's end of a connection. The node must be in this process.
func acceptedProbes(t *testing.T, conn net.Conn) string {
	t.Helper()
	hasPort := func(name func(int) (unix.Sockaddr, error), fd int, want net.Addr) bool {
		address, _ := name(fd) // most files are no sockets
		inet, isInet := address.(*unix.SockaddrInet4)
		return isInet && inet.Port == want.(*net.TCPAddr).Port
	}
	files, err := os.ReadDir("/proc/self/fd")
	succeed(t, err)
	for _, file := range files {
		fd, _ := strconv.Atoi(file.Name())
		if !hasPort(unix.Getpeername, fd, conn.LocalAddr()) || !hasPort(unix.Getsockname, fd, conn.RemoteAddr()) {
			continue
		}
		option := func(level, name int) int {
			value, err := unix.GetsockoptInt(fd, level, name)
			succeed(t, err)
			return value
		}
		if option(unix.SOL_SOCKET, unix.SO_KEEPALIVE) == 0 {
			return "none"
		}
		return fmt.Sprintf("after %d s, every %d s, %d times",
			option(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE), option(unix.IPPROTO_TCP, unix.TCP_KEEPINTVL), option(unix.IPPROTO_TCP, unix.TCP_KEEPCNT))
	}
	return "not accepted"
}

// wantProbes opens a connection. With TLS, the handshake proves that the node has set all options.
func wantProbes(t *testing.T, address string, secured bool, want string) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	succeed(t, err)
	defer conn.Close()
	if secured {
		succeed(t, tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Handshake())
	}
	got := acceptedProbes(t, conn)
	for begun := time.Now(); got != want && !secured && time.Since(begun) < localPatience; {
		got = acceptedProbes(t, conn)
	}
	if got != want {
		t.Fatalf("probes at %s: %s, want %s", address, got, want)
	}
}

func TestKeepAliveAppliesToAllClientPorts(t *testing.T) {
	t.Parallel()
	for name, own := range map[string]string{"plain": "", "TLS": issuer.New(t).Issue(certs.Name{Node: "n1"}, time.Hour)} {
		t.Run(name, func(t *testing.T) {
			n := startReady(t, Config{
				Certs: own, Redis: anyPort, RedisAlso: []string{anyPort}, RedisPlain: []string{anyPort}, RedisCluster: anyPort,
				Sentinel: anyPort, HTTP: anyPort, Admin: anyPort,
			})
			c := n.cfg
			wantEverywhere := func(want string) {
				t.Helper()
				for _, address := range []string{c.Redis, c.RedisAlso[0], c.RedisCluster, c.Sentinel, c.Native, c.HTTP, c.Admin} {
					wantProbes(t, address, own != "", want)
				}
				wantProbes(t, c.RedisPlain[0], false, want)
			}
			succeed(t, replies(t, c.RedisPlain[0], "CONFIG GET tcp-keepalive", " 60 "))
			wantEverywhere("after 60 s, every 20 s, 3 times")
			for seconds, want := range map[string]string{
				"2":          "after 2 s, every 1 s, 3 times",
				"100":        "after 100 s, every 33 s, 3 times",
				"2147483647": "after 32767 s, every 10922 s, 3 times",
				"0":          "none",
			} {
				succeed(t, replies(t, c.RedisPlain[0], "CONFIG SET tcp-keepalive "+seconds+"\nCONFIG GET tcp-keepalive", " "+seconds+" "))
				wantEverywhere(want)
			}
			succeed(t, replies(t, c.RedisPlain[0], "CONFIG SET tcp-keepalive -1", "between 0 and 2147483647"))
		})
	}
}

func TestKeepAliveOfConfigSetHoldsUntilTheFlagChanges(t *testing.T) {
	t.Parallel()
	memory, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	succeed(t, err)
	for _, start := range []struct {
		flag      time.Duration
		want, set string
	}{
		{0, "60", "90"},
		{0, "90", ""},
		{30 * time.Second, "30", "45"},
		{30 * time.Second, "45", ""},
		{-1, "0", ""},
		{0, "60", ""},
	} {
		n := startOn(t, memory, Config{TCPKeepAlive: start.flag})
		succeed(t, n.Ready(t.Context()))
		succeed(t, replies(t, n.Redis(), "CONFIG GET tcp-keepalive", " "+start.want+" "))
		if start.set != "" {
			succeed(t, replies(t, n.Redis(), "CONFIG SET tcp-keepalive "+start.set, "+OK +OK"))
		}
		succeed(t, n.Close())
	}
}

func TestKeepAliveNeedsNoRedisPort(t *testing.T) {
	t.Parallel()
	n := startReady(t, Config{TCPKeepAlive: 9 * time.Second})
	wantProbes(t, n.Native(), false, "after 9 s, every 3 s, 3 times")
}
