// Package service has the duties of a classic Unix service: a log file, a PID file, notifications for systemd, and running as a daemon.
//
// Invariant: no log file stays open between two writes, so it can be moved at any time.
package service

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"
)

// LogFile is the path of a log. Each write opens it, so logrotate needs no signal.
type LogFile string

func (path LogFile) Write(b []byte) (int, error) {
	f, err := os.OpenFile(string(path), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o666)
	if err != nil {
		return 0, err
	}
	n, err := f.Write(b)
	return n, errors.Join(err, f.Close())
}

// WritePID writes the id of this process to a file.
func WritePID(path string) error { return os.WriteFile(path, fmt.Appendln(nil, os.Getpid()), 0o644) }

const notifyTimeout = 5 * time.Second

// Notify sends a state such as READY=1 to systemd's $NOTIFY_SOCKET, see sd_notify(3).
func Notify(socket, state string) error {
	conn, err := net.DialTimeout("unixgram", socket, notifyTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(notifyTimeout)); err != nil {
		return err
	}
	_, err = io.WriteString(conn, state)
	return err
}
