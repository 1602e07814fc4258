package relay

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/ringraft/ringraft/client"
)

// Local describes a target that is a program.
type Local struct {
	Args    []string
	Outbox  string
	Timeout time.Duration           // for one event; 0: none
	Output  io.Writer               // gets what the program writes
	End     func(*os.Process) error // ends a program with all that it has started
	Slow    func(error)             // is told of an event without an answer, after answerTime and then every minute
}

// outputTime is how long the pipes of a program stay open after it has ended. A process that it has left running may still have them.
const outputTime = time.Second

// ignoreLeftovers returns nil for a program that has succeeded, even if it has left a process running.
func ignoreLeftovers(err error) error {
	if errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	return err
}

// attempt calls send within the timeout, and reports it while it takes long.
func (l Local) attempt(ctx context.Context, e client.OutboxEvent, send func(context.Context, client.OutboxEvent) error) error {
	if l.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = within(ctx, l.Timeout)
		defer cancel()
	}
	done := make(chan error)
	go func() { done <- send(ctx, e) }()
	for begun, wait := time.Now(), answerTime; ; wait = time.Minute {
		select {
		case err := <-done:
			if err != nil {
				err = fmt.Errorf("event %s: %s: %w", e.ID, l.Args[0], cmp.Or(context.Cause(ctx), err))
			}
			return err
		case <-time.After(wait):
			l.Slow(fmt.Errorf("event %s: %s has not answered for %v", e.ID, l.Args[0], time.Since(begun).Round(time.Second)))
		}
	}
}

// command runs a program for each event, which has the event as a line of JSON on its standard input. Exit code 0 means that it has handled
// the event.
type command struct{ local Local }

// NewCommand returns the target that runs a program for each event.
func NewCommand(l Local) Target { return command{l} }

func (c command) Send(ctx context.Context, e client.OutboxEvent) error {
	return c.local.attempt(ctx, e, c.run)
}

func (c command) run(ctx context.Context, e client.OutboxEvent) error {
	l := c.local
	run := exec.CommandContext(ctx, l.Args[0], l.Args[1:]...)
	run.Stdin, run.Stdout, run.Stderr, run.WaitDelay = bytes.NewReader(Line(l.Outbox, e)), l.Output, l.Output, outputTime
	run.Cancel = func() error { return l.End(run.Process) }
	return ignoreLeftovers(run.Run())
}

func (command) Close() error { return nil }
