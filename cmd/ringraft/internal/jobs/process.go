package jobs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// unlockWait is how long to try to give a lock back. If that fails, its lease ends by itself.
const unlockWait = 2 * time.Second

// runUnder runs a program while it holds a lock, and then gives the lock back. If the lock is lost, it ends the program.
func runUnder(ctx context.Context, cmd *console.Invocation, l *client.Lock, args []string) error {
	return errors.Join(runWhile(ctx, cmd, l, cmd.Stdout, args), unlock(ctx, cmd, l.Name(), l.Unlock))
}

// unlock calls release, also if ctx has ended. Only a lost lock is an error: other failures do not change the program's outcome.
func unlock(ctx context.Context, cmd *console.Invocation, name string, release func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockWait)
	defer cancel()
	switch err := release(ctx); {
	case errors.Is(err, client.ErrFenced):
		return fmt.Errorf("unlocking %s: %w", console.Quoted(name), err)
	case err != nil:
		cmd.Note("ringraft: unlocking %s: %v; the lock expires after --ttl", console.Quoted(name), err)
	}
	return nil
}

// killWait is how long a program has to end after SIGTERM.
const killWait = 200 * time.Millisecond

// runWhile runs a program, and returns its exit code as a verdict. It ends the program when the lock is
// lost, and when this process is told to end.
func runWhile(ctx context.Context, cmd *console.Invocation, l *client.Lock, out io.Writer, args []string) error {
	c := exec.Command(args[0], args[1:]...)
	c.Stdin, c.Stdout, c.Stderr = cmd.Stdin, console.Unguarded(out), console.Unguarded(cmd.Stderr)
	c.Env = append(os.Environ(), "RINGRAFT_LOCK="+l.Name(), "RINGRAFT_TOKEN="+strconv.FormatUint(l.Token(), 10))
	c.WaitDelay = killWait // for the output of what it has left running
	if err := c.Start(); err != nil {
		return console.Usagef("running the command: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- c.Wait() }()
	stopped := ctx.Done()
	for held := true; held; {
		select {
		case err := <-ended:
			return exitOf(err)
		case <-stopped: // the lock stays until the program has ended
			stopped = nil
			signalTrees(syscall.SIGTERM, c.Process.Pid)
		case <-l.Lost():
			held = false
		}
	}
	_ = endTree(c.Process) // it may have ended by itself
	<-ended
	return fmt.Errorf("the lock %s was lost, so the command was terminated: %w", console.Quoted(l.Name()), client.ErrFenced)
}

// exitOf returns the outcome of a program as that of this one.
func exitOf(err error) error {
	var exit *exec.ExitError
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // it has succeeded, and left something running
		return nil
	case errors.As(err, &exit) && exit.ExitCode() >= 0:
		return console.ExitStatus(exit.ExitCode())
	case errors.As(err, &exit): // a signal; shells tell it like this
		return console.ExitStatus(128 + int(exit.Sys().(syscall.WaitStatus).Signal()))
	}
	return fmt.Errorf("the command: %w", err)
}

// The functions below end a command together with the processes that it has started. The command has no process group
// of its own: it could not read from the terminal there, and would survive a signal to the group of this process.

// endTree sends SIGTERM to a process and its descendants, and SIGKILL after killWait.
// The error is os.ErrProcessDone if the process had ended before.
func endTree(p *os.Process) error {
	if err := p.Signal(syscall.Signal(0)); err != nil {
		return err
	}
	tree := signalTrees(syscall.SIGTERM, p.Pid)
	time.Sleep(killWait)
	signalTrees(syscall.SIGKILL, tree...) // some have lost their parent by now
	return nil
}

// signalTrees sends a signal to processes and their descendants, and returns them all.
// Parents get it first, so that a script does not continue with its next line.
func signalTrees(signal syscall.Signal, pids ...int) []int {
	for i := 0; i < len(pids); i++ {
		for field := range strings.FieldsSeq(childrenOf(pids[i])) {
			if child, _ := strconv.Atoi(field); child > 0 && !slices.Contains(pids, child) {
				pids = append(pids, child)
			}
		}
		_ = syscall.Kill(pids[i], signal) // it may have ended, or belong to another user
	}
	return pids
}

// childrenOf returns the ids of a process's children, separated by white space. After an error there are none.
func childrenOf(pid int) string {
	var ids []byte
	if runtime.GOOS != "linux" {
		ids, _ = exec.Command("pgrep", "-P", strconv.Itoa(pid)).Output()
		return string(ids)
	}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, file := range files {
		ofThread, _ := os.ReadFile(file)
		ids = append(ids, ofThread...)
	}
	return string(ids)
}
