package service

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Go cannot fork, so a daemon is a second run of the program. It reports through a pipe whether it has started.

const (
	// DaemonVariable is set in the environment of a daemon.
	DaemonVariable = "_RINGRAFT_DAEMON"

	reportFD      = 3
	reportStarted = "started"
	maxReport     = 64 << 10 // bytes
	reportTimeout = time.Minute
)

// StartDaemon runs this program in a new session, and waits for its report. args begin with the program's name.
func StartDaemon(args []string, stdin io.Reader) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	reports, daemonEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer reports.Close()
	daemon := &exec.Cmd{
		Path: program, Args: args, Env: append(os.Environ(), DaemonVariable+"=1"), Stdin: stdin,
		ExtraFiles: []*os.File{daemonEnd}, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	err = daemon.Start()
	daemonEnd.Close()
	if err != nil {
		return err
	}
	if err := reports.SetReadDeadline(time.Now().Add(reportTimeout)); err != nil {
		return err
	}
	report, err := io.ReadAll(io.LimitReader(reports, maxReport))
	switch {
	case err != nil:
		return fmt.Errorf("waiting for the daemon, process %d: %w", daemon.Process.Pid, err)
	case len(report) == 0:
		return errors.New("the daemon has ended; run it with --daemonize no to see why")
	case string(report) != reportStarted:
		return errors.New(string(report))
	}
	return nil
}

// Parent is the process that waits in StartDaemon. The zero value is none.
type Parent struct{ pipe *os.File }

// OpenParent may be called once, and only in a daemon.
func OpenParent() Parent { return Parent{os.NewFile(reportFD, "parent")} }

// Report lets the parent exit with a failure, or with nil. Only the first call counts.
func (p *Parent) Report(failure error) {
	if p.pipe == nil {
		return
	}
	report := reportStarted
	if failure != nil {
		report = failure.Error()
	}
	_, _ = p.pipe.WriteString(report) // the parent may be gone
	p.pipe.Close()
	p.pipe = nil
}
