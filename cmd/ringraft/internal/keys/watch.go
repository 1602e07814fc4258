package keys

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/text/document"
)

func watchCommand(con *console.Console) *cli.Command {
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
		Flags: console.WithClientFlags(
			&cli.BoolFlag{Name: "exact", Usage: "watch only the key PREFIX"},
			&cli.StringFlag{Name: "from", Usage: "`CURSOR` of the last event received"},
			console.KeyFlag(),
		),
		Action: con.Action(1, 1, watch),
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

func watch(ctx context.Context, cmd *console.Invocation, args []string) error {
	key, opts := cmd.Key(args[0]), []client.WatchOption{client.WatchFrom(cmd.CLI.String("from"))}
	if !cmd.CLI.Bool("exact") {
		opts = append(opts, client.WatchPrefix())
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	for e, err := range cmd.Client.Watch(ctx, key, opts...) {
		if errors.Is(err, context.Canceled) && ctx.Err() != nil {
			return nil // an interrupt is how it ends
		}
		if err != nil {
			return fmt.Errorf("watching %s: %w", console.Quoted(key), err)
		}
		if err := printEvent(cmd, e); err != nil {
			return err
		}
	}
	return nil
}

func printEvent(cmd *console.Invocation, e client.Event) error {
	if !cmd.JSON {
		if e.Value.Bytes == nil {
			return cmd.Print(e.Why + " " + console.Escape(e.Key))
		}
		return cmd.Print(e.Why + " " + console.Escape(e.Key) + " " + console.Escape(string(e.Value.Bytes)))
	}
	doc := eventDocument{Event: e.Why, KeyField: console.NewKey(e.Key), Large: e.Large, Version: e.Value.Version, TTL: console.Milliseconds(e.Value.TTL), Cursor: e.Cursor()}
	if e.Value.Bytes != nil {
		doc.ValueField = console.NewValue(e.Value.Bytes)
	}
	return cmd.PrintJSON(doc)
}
