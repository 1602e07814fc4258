package oracle

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// Start runs an empty server until the test ends, and returns a connection to it. It skips the test as [Path] does.
func Start(t testing.TB, flags ...string) net.Conn {
	t.Helper()
	return StartProgram(t, Path(t), flags...)
}

// StartProgram is [Start] for a Redis of any version.
func StartProgram(t testing.TB, path string, flags ...string) (conn net.Conn) {
	t.Helper()
	dir, err := os.MkdirTemp("", "oracle") // t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "socket")
	server := exec.Command(path, append([]string{"--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir}, flags...)...)
	server.Env = cluster.Env("LC_ALL=C") // Redis compares strings by its locale
	err = cluster.Run(t, server).Await(time.Minute, func() (err error) {
		conn, err = net.Dial("unix", socket)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}
