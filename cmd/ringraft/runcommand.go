package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/client"
)

// unlockWait is how long to try to give a lock back. If that fails, its lease ends by itself.
const unlockWait = 2 * time.Second

// runUnder runs a program while it holds a lock, and then gives the lock back. If the lock is lost, it ends the program.
func (cmd *command) runUnder(ctx context.Context, l *client.Lock, args []string) error {
	return errors.Join(cmd.runWhile(ctx, l, cmd.out, args), cmd.unlock(ctx, l.Name(), l.Unlock))
}

// unlock calls release, also if ctx has ended. Only a lost lock is an error: other failures do not change the program's outcome.
func (cmd *command) unlock(ctx context.Context, name string, release func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockWait)
	defer cancel()
	switch err := release(ctx); {
	case errors.Is(err, client.ErrFenced):
		return fmt.Errorf("unlocking %s: %w", quoted(name), err)
	case err != nil:
		cmd.note("ringraft: unlocking %s: %v; the lock ends after --ttl", quoted(name), err)
	}
	return nil
}

// killWait is how long a program has to end after SIGTERM.
const killWait = 200 * time.Millisecond

// runWhile runs a program, and returns its exit code as a verdict. It ends the program when the lock is
// lost, and when this process is told to end.
func (cmd *command) runWhile(ctx context.Context, l *client.Lock, out io.Writer, args []string) error {
	c := exec.Command(args[0], args[1:]...)
	c.Stdin, c.Stdout, c.Stderr = cmd.in, unguarded(out), unguarded(cmd.err)
	c.Env = append(os.Environ(), "RINGRAFT_LOCK="+l.Name(), "RINGRAFT_TOKEN="+strconv.FormatUint(l.Token(), 10))
	c.WaitDelay = killWait // for the output of what it has left running
	if err := c.Start(); err != nil {
		return usagef("running the command: %w", err)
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
	return fmt.Errorf("the lock %s was lost, so the command was ended: %w", quoted(l.Name()), client.ErrFenced)
}

// exitOf returns the outcome of a program as that of this one.
func exitOf(err error) error {
	var exit *exec.ExitError
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // it has succeeded, and left something running
		return nil
	case errors.As(err, &exit) && exit.ExitCode() >= 0:
		return verdict(exit.ExitCode())
	case errors.As(err, &exit): // a signal; shells tell it like this
		return verdict(128 + int(exit.Sys().(syscall.WaitStatus).Signal()))
	}
	return fmt.Errorf("the command: %w", err)
}
