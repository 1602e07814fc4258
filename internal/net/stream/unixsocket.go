package stream

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

// maxSocketPath is the system's limit for the path of a Unix socket, in bytes.
const maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// ListenUnix listens on a Unix socket. It replaces a socket on which nobody listens, but no other file. With perm 0, the umask decides.
// Closing the listener removes the file.
func ListenUnix(path string, perm fs.FileMode) (net.Listener, error) {
	if strings.HasPrefix(path, "@") { // package net would make an abstract socket, which has no permissions
		path = "./" + path
	}
	if len(path) > maxSocketPath {
		return nil, fmt.Errorf("the path has %d bytes, and the system allows %d; choose a shorter one", len(path), maxSocketPath)
	}
	if err := removeStaleSocket(path); err != nil {
		return nil, err
	}
	if perm == 0 {
		return net.Listen("unix", path)
	}
	cfg := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error { return restrictSocket(raw, perm) }}
	l, err := cfg.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, perm); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func removeStaleSocket(path string) error {
	file, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case file.Mode().Type() != fs.ModeSocket:
		return errors.New("the file exists and is not a socket; remove it, or choose another path")
	}
	conn, err := net.DialTimeout("unix", path, time.Second)
	if err == nil {
		conn.Close()
		return errors.New("another process listens on this socket; stop it, or choose another path")
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("the socket exists and may be in use: %w", err)
	}
	return os.Remove(path)
}

// UnixPath returns the path of the Unix socket that accepted conn, or "" for another kind of connection.
func UnixPath(conn net.Conn) string {
	if local, ok := conn.LocalAddr().(*net.UnixAddr); ok {
		return local.Name
	}
	return ""
}
