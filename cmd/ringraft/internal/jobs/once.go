package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
)

func onceCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "once",
		Usage:     "run a command at most once per name",
		ArgsUsage: "NAME -- COMMAND…",
		Description: `Runs COMMAND and stores its output under NAME. Later calls print that output, and do not run COMMAND. If COMMAND fails, others may try again.
If this process dies while COMMAND runs, the next one runs it again after --ttl.
Exit code 4: another process is running it now.

Examples:
  ringraft once invoice-2024-17 --keep 720h -- ./send-invoice.sh 17`,
		Flags: console.WithClientFlags(
			&cli.DurationFlag{Name: "keep", Usage: "`TIME` for which the output is kept", Value: 24 * time.Hour},
			leaseFlag(),
		),
		Action: con.Action(2, console.AnyNumber, once),
	}
}

func once(ctx context.Context, cmd *console.Invocation, args []string) error {
	keep, opts := cmd.Duration("keep", time.Second, 1<<62), []client.LockOption{client.LockTTL(cmd.CLI.Duration("ttl"))}
	if err := cmd.Connect(); err != nil {
		return err
	}
	w, err := cmd.Client.Begin(ctx, args[0], []byte(strings.Join(args[1:], "\x00")), keep, opts...)
	if err != nil {
		return fmt.Errorf("beginning %s: %w", console.Quoted(args[0]), err)
	}
	if w.Done {
		_, err := cmd.Stdout.Write(w.Result)
		return err
	}
	if w.Again {
		cmd.Note("ringraft: an earlier run of the command did not finish")
	}
	output := &recorder{out: console.Unguarded(cmd.Stdout)}
	if err := runRecorded(ctx, cmd, w.Lock(), output, args[1:]); err != nil {
		return errors.Join(err, unlock(ctx, cmd, args[0], w.Fail))
	}
	switch err := w.Complete(context.WithoutCancel(ctx), output.kept.Bytes()); { // for --timeout at most
	case err == nil:
		return output.printErr
	case errors.Is(err, client.ErrUnknownOutcome), errors.Is(err, client.ErrFenced):
		return fmt.Errorf("storing the output: %w", err)
	default: // not wrapped: its exit code would say that nothing happened
		return fmt.Errorf("the command has run, and can run again after --ttl, because its output was not stored: %v", err)
	}
}

// runRecorded is runWhile that gives all output to out.
// It has its own pipe, because package exec drops what a slow reader has not taken within killWait.
func runRecorded(ctx context.Context, cmd *console.Invocation, l *client.Lock, out *recorder, args []string) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	var printing sync.WaitGroup
	printing.Go(func() { _, _ = io.Copy(out, r) })
	err = runWhile(ctx, cmd, l, w, args)
	_ = w.Close()
	_ = r.SetReadDeadline(time.Now()) // ends the printing
	printing.Wait()
	_ = r.SetReadDeadline(time.Now().Add(killWait)) // a process that was left behind may keep the pipe open
	rest, _ := io.ReadAll(io.LimitReader(r, maxRecorded))
	_, _ = out.Write(rest)
	return err
}

// maxRecorded is more bytes than any cluster stores. So an output that was cut is refused.
const maxRecorded = op.MaxValueLimit + 1

// recorder prints an output, and keeps its first maxRecorded bytes. Write never fails.
type recorder struct {
	out      io.Writer
	printErr error
	kept     bytes.Buffer
}

func (r *recorder) Write(b []byte) (int, error) {
	r.kept.Write(b[:min(len(b), maxRecorded-r.kept.Len())])
	if r.printErr == nil && len(b) > 0 {
		_, r.printErr = r.out.Write(b)
	}
	return len(b), nil
}
