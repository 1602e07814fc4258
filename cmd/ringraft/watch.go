package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
)

func (con *console) watchCommand() *cli.Command {
	return &cli.Command{
		Name:      "watch",
		Usage:     "stream key changes",
		ArgsUsage: "PREFIX",
		Description: `Prints a line for each change of a key that starts with PREFIX, until it is interrupted.
No change is missed. The changes of one key are in order.

JSON: {"event","key","value","version","ttl_ms","cursor"}. event is set, ttl, deleted,
expired or evicted. Values of more than 1 KiB are left out, with "large":true.
--from resumes after the event with that cursor.
Exit code 1: the cluster no longer has the events. Read the keys again.

Examples:
  ringraft watch orders/
  ringraft watch --exact greeting -o json`,
		Flags: withClientFlags(
			&cli.BoolFlag{Name: "exact", Usage: "watch only the key PREFIX"},
			&cli.StringFlag{Name: "from", Usage: "`CURSOR` of the last event that is known"},
			keyFlag(),
		),
		Action: con.command(1, 1, watch),
	}
}

type eventDocument struct {
	Event string `json:"event"`
	document.KeyField
	*document.ValueField
	Large   bool   `json:"large,omitempty"`
	Version uint64 `json:"version,omitempty"`
	TTL     *int64 `json:"ttl_ms,omitempty"`
	Cursor  string `json:"cursor"`
}

func watch(ctx context.Context, cmd *command, args []string) error {
	key, opts := cmd.key(args[0]), []client.WatchOption{client.WatchFrom(cmd.c.String("from"))}
	if !cmd.c.Bool("exact") {
		opts = append(opts, client.WatchPrefix())
	}
	if err := cmd.connect(); err != nil {
		return err
	}
	for e, err := range cmd.client.Watch(ctx, key, opts...) {
		if errors.Is(err, context.Canceled) && ctx.Err() != nil {
			return nil // an interrupt is how it ends
		}
		if err != nil {
			return fmt.Errorf("watching %s: %w", quoted(key), err)
		}
		if err := cmd.printEvent(e); err != nil {
			return err
		}
	}
	return nil
}

func (cmd *command) printEvent(e client.Event) error {
	if !cmd.inJSON {
		if e.Value.Bytes == nil {
			return cmd.print(e.Why + " " + escape(e.Key))
		}
		return cmd.print(e.Why + " " + escape(e.Key) + " " + escape(string(e.Value.Bytes)))
	}
	doc := eventDocument{Event: e.Why, KeyField: newKey(e.Key), Large: e.Large, Version: e.Value.Version, TTL: milliseconds(e.Value.TTL), Cursor: e.Cursor()}
	if e.Value.Bytes != nil {
		doc.ValueField = newValue(e.Value.Bytes)
	}
	return cmd.printJSON(doc)
}
