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
)

func (con *console) onceCommand() *cli.Command {
	return &cli.Command{
		Name:      "once",
		Usage:     "run a command once, however often it is asked for",
		ArgsUsage: "NAME -- COMMAND…",
		Description: `Runs COMMAND and stores its output under NAME. Whoever asks again gets that output, and
COMMAND does not run. If COMMAND fails, others may try again.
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
	output, printed, err := cmd.runRecorded(ctx, w.Lock(), args[1:])
	_, printErr := io.Copy(cmd.out, bytes.NewReader(output[printed:]))
	if err != nil {
		return errors.Join(err, cmd.unlock(ctx, args[0], w.Fail))
	}
	switch err := w.Complete(context.WithoutCancel(ctx), output); { // for --timeout at most
	case err == nil:
		return printErr
	case errors.Is(err, client.ErrUnknownOutcome), errors.Is(err, client.ErrFenced):
		return fmt.Errorf("storing the output: %w", err)
	default: // not wrapped: its exit code would say that nothing happened
		return fmt.Errorf("the command has run, and can run again after --ttl, because its output was not stored: %v", err)
	}
}

// runRecorded is runWhile that also returns the output, and how many bytes of it are printed already.
// It has its own pipe, because package exec drops what a slow reader has not taken within killWait.
func (cmd *command) runRecorded(ctx context.Context, l *client.Lock, args []string) (output []byte, printed int64, err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, 0, err
	}
	defer r.Close()
	var all bytes.Buffer
	var printing sync.WaitGroup
	printing.Go(func() {
		printed, _ = io.Copy(cmd.out, io.TeeReader(r, &all))
		_, _ = all.ReadFrom(r) // if printing has failed
	})
	err = cmd.runWhile(ctx, l, w, args)
	_ = w.Close()
	_ = r.SetReadDeadline(time.Now()) // ends the printing
	printing.Wait()
	_ = r.SetReadDeadline(time.Now().Add(killWait)) // a process that was left behind may keep the pipe open
	_, _ = all.ReadFrom(r)
	return all.Bytes(), printed, err
}
