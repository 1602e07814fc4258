// Package cluster runs the program, and other servers, as processes of tests and test tools.
//
//   - [Program] builds the program.
//   - [FreeAddresses] and [ReservePorts] find ports.
//   - A [Process] is any running command with its log.
//   - A [Node] is a "ringraft server" that can be restarted, and [Nodes] prepares a cluster of them. A [Dev] is a "ringraft dev".
//
// Functions without a [testing.TB] also serve tools. The package imports only the standard library, so the separate modules can use it
// without compiling the product.
package cluster

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Process is a command that has been started. On Linux, it is killed when this program ends.
type Process struct {
	Cmd *exec.Cmd // read its ProcessState only after the end

	logFile  string
	logStart int64 // bytes of earlier processes
	ended    chan struct{}
}

// Env returns the environment without the variables that configure the program, and with more. Many tests stop a majority on purpose, so
// nodes do not wait for their turn to stop, unless a test removes or replaces RINGRAFT_STOP_WAIT.
func Env(more ...string) []string {
	env := slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "RINGRAFT_") })
	// Under the race detector, a process would wait a second before it ends.
	return slices.Concat([]string{"GORACE=atexit_sleep_ms=0", "RINGRAFT_STOP_WAIT=0"}, env, more)
}

// Start starts a command, and appends its output to a file. A Stdout that is set stays as it is.
func Start(cmd *exec.Cmd, logFile string) (*Process, error) {
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p := &Process{Cmd: cmd, logFile: logFile, ended: make(chan struct{})}
	p.logStart, err = log.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	cmd.Stderr = log
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	dieWithParent(cmd)
	started := make(chan error)
	go p.run(started)
	if err := <-started; err != nil {
		return nil, fmt.Errorf("starting %s: %w", cmd.Path, err)
	}
	return p, nil
}

// run ends with the process. It keeps its thread, because Linux regards that thread as the parent.
func (p *Process) run(started chan<- error) {
	defer close(p.ended)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := p.Cmd.Start()
	started <- err
	if err == nil {
		_ = p.Cmd.Wait() // ProcessState has the result
	}
}

// Run starts a command with a log of its own, and kills it when the test ends.
func Run(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p, err := Start(cmd, filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p
}

// Pid returns the ID of the process.
func (p *Process) Pid() int { return p.Cmd.Process.Pid }

// Ended returns a channel that is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running reports whether the process has not ended yet. A nil process does not run.
func (p *Process) Running() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Signal sends a signal. It fails if the process has ended.
func (p *Process) Signal(s os.Signal) error {
	err := p.Cmd.Process.Signal(s)
	if err == os.ErrProcessDone {
		<-p.ended
		return fmt.Errorf("signal %v: %w: %v", s, err, p.Cmd.ProcessState)
	}
	return err
}

// Kill ends the process as a power cut would, and waits until it is gone. It does nothing if the process does not run.
func (p *Process) Kill() {
	if p.Running() {
		_ = p.Cmd.Process.Kill() // it fails only for a process that has ended
		<-p.ended
	}
}

// Stop sends SIGTERM, and then is [Process.Wait].
func (p *Process) Stop(limit time.Duration) (code int, err error) {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return -1, err
	}
	return p.Wait(limit)
}

// Wait returns the exit code, which is -1 after a fatal signal. It fails if the process still runs after the limit.
func (p *Process) Wait(limit time.Duration) (code int, err error) {
	select {
	case <-p.ended:
		return p.Cmd.ProcessState.ExitCode(), nil
	case <-time.After(limit):
		return -1, fmt.Errorf("%q still runs after %v", p.Cmd.Args, limit)
	}
}

// Log returns what this process has written to its log.
func (p *Process) Log() string {
	log, err := os.ReadFile(p.logFile)
	if err != nil {
		return err.Error()
	}
	return string(log[min(p.logStart, int64(len(log))):])
}

// Await calls probe until it returns nil. It fails after the limit, or as soon as the process has ended. The error has the end of the log.
func (p *Process) Await(limit time.Duration, probe func() error) error {
	deadline := time.Now().Add(limit)
	for {
		running := p.Running() // first, so that the probe sees the last output
		err := probe()
		switch {
		case err == nil:
			return nil
		case !running:
			return fmt.Errorf("%q has ended with %v: %w\n%s", p.Cmd.Args, p.Cmd.ProcessState, err, Tail(p.Log()))
		case time.Now().After(deadline):
			return fmt.Errorf("%q, after %v: %w\n%s", p.Cmd.Args, limit, err, Tail(p.Log()))
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// AwaitLog is [Process.Await] for a text in the log.
func (p *Process) AwaitLog(limit time.Duration, text string) error {
	return p.Await(limit, func() error {
		if !strings.Contains(p.Log(), text) {
			return fmt.Errorf("the log lacks %q", text)
		}
		return nil
	})
}

// Tail returns as much of the end of a log as a failure should print.
func Tail(log string) string { return log[max(0, len(log)-20_000):] }
