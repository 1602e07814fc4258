package main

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
	"github.com/ringraft/ringraft/op"
)

func (con *console) onceCommand() *cli.Command {
	return &cli.Command{
		Name:      "once",
		Usage:     "run a command at most once per name",
		ArgsUsage: "NAME -- COMMAND…",
		Description: `Runs COMMAND and stores its output under NAME. Later calls print that output, and do not run COMMAND. If COMMAND fails, others may try again.
If this process dies while COMMAND runs, the next one runs it again after --ttl.
Exit code 4: another process is running it now.

Examples:
  ringraft once invoice-2024-17 --keep 720h -- ./send-invoice.sh 17`,
		Flags: withClientFlags(
			&cli.DurationFlag{Name: "keep", Usage: "`TIME` for which the output is kept", Value: 24 * time.Hour},
			leaseFlag(),
		),
		Action: con.command(2, anyNumber, once),
	}
}

func once(ctx context.Context, cmd *command, args []string) error {
	keep, opts := cmd.time("keep", time.Second, 1<<62), []client.LockOption{client.LockTTL(cmd.c.Duration("ttl"))}
	if err := cmd.connect(); err != nil {
		return err
	}
	w, err := cmd.client.Begin(ctx, args[0], []byte(strings.Join(args[1:], "\x00")), keep, opts...)
	if err != nil {
		return fmt.Errorf("beginning %s: %w", quoted(args[0]), err)
	}
	if w.Done {
		_, err := cmd.out.Write(w.Result)
		return err
	}
	if w.Again {
		cmd.note("ringraft: the command was begun before, and did not end")
	}
	output := &recorder{out: unguarded(cmd.out)}
	if err := cmd.runRecorded(ctx, w.Lock(), output, args[1:]); err != nil {
		return errors.Join(err, cmd.unlock(ctx, args[0], w.Fail))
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
func (cmd *command) runRecorded(ctx context.Context, l *client.Lock, out *recorder, args []string) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	var printing sync.WaitGroup
	printing.Go(func() { _, _ = io.Copy(out, r) })
	err = cmd.runWhile(ctx, l, w, args)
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
