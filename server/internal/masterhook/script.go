package masterhook

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	scriptTimeout = time.Minute // as in Sentinel
	// outputWait is how long the children of a script that has ended may keep its output open.
	outputWait = time.Second
	maxOutput  = 1 << 10 // bytes of a failed script's output that are logged
)

// script runs a program without a shell.
type script struct {
	path    string // absolute
	timeout time.Duration
}

// NewScript returns the target for an executable file.
func NewScript(path string) (Target, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	_, err = exec.LookPath(path)
	if err != nil {
		return nil, fmt.Errorf("it must be an executable file, without arguments: %w", errors.Unwrap(err))
	}
	return script{path: path, timeout: scriptTimeout}, nil
}

func (s script) String() string { return s.path }

// Call has Sentinel's rule: exit code 1 and a signal ask for another attempt, and higher codes for none.
func (s script) Call(ctx context.Context, c Change) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	var output outputTail
	cmd := exec.CommandContext(ctx, s.path, c.Name, c.Role, c.State, c.FromIP, c.FromPort, c.ToIP, c.ToPort)
	cmd.Env = slices.DeleteFunc(os.Environ(), isOwnVariable)
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // with its children
	cmd.WaitDelay = outputWait
	err := cmd.Run()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("it was killed after %v", s.timeout)
	}
	if text := strings.TrimSpace(string(output.last)); text != "" {
		err = fmt.Errorf("%w: %s", err, text)
	}
	if cmd.ProcessState.ExitCode() > 1 {
		return FinalError{err}
	}
	return err
}

// isOwnVariable reports whether a variable configures the node. Those can have passwords, and let a program speak to systemd for the node.
func isOwnVariable(variable string) bool {
	return strings.HasPrefix(variable, "RINGRAFT_") || strings.HasPrefix(variable, "NOTIFY_SOCKET=")
}

// outputTail keeps the last maxOutput bytes.
type outputTail struct{ last []byte }

func (o *outputTail) Write(p []byte) (int, error) {
	o.last = append(o.last, p...)
	o.last = slices.Delete(o.last, 0, max(len(o.last)-maxOutput, 0))
	return len(p), nil
}
