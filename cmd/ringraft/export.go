package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/media"
	"github.com/ringraft/ringraft/op"
)

func (con *console) exportCommand() *cli.Command {
	return &cli.Command{
		Name:  "export",
		Usage: "print all records, for import",
		Description: `Prints a JSON object per line, in no particular order: {"key","value","ttl","media_type"}.
key_base64 and value_base64 replace key and value that are not UTF-8. ttl is missing if
the record does not expire. media_type is there if HTTP stored the value with one.

Keys that others write during the export may be missing. Protection is not exported,
and neither are hashes, lists, sets, sorted sets and streams of Redis clients.

Examples:
  ringraft export > records.jsonl
  ringraft export --prefix user:`,
		Flags:  withClientFlags(&cli.StringFlag{Name: "prefix", Usage: "only keys that start with `TEXT`"}, readFlag(), tokenFlag()),
		Action: con.connected(0, 0, export),
	}
}

func export(ctx context.Context, cmd *command, _ []string) error {
	bar := cmd.newProgress(-1, "exporting", false)
	out := bufio.NewWriterSize(cmd.out, 64<<10)
	count, collections := 0, 0
	_, err := cmd.eachPage(ctx, cmd.c.String("prefix"), "", 0, func(page []client.Entry) error {
		types, err := mediaTypes(ctx, cmd.client, page)
		if err != nil {
			return err
		}
		for i, e := range page {
			if e.Collection {
				collections++
				continue
			}
			p := pair{key: e.Key, value: e.Bytes, ttl: e.TTL}
			if t := media.Of(types[i].Value.Bytes, e.Bytes); t != media.Bytes {
				p.mediaType = t
			}
			if err := writePair(out, p); err != nil {
				return err
			}
			count++
			_ = bar.Add(1) // a bar that cannot be drawn is no reason to stop
		}
		return nil
	}, client.WithValues())
	if err != nil {
		_ = out.Flush() // the first error is the one to report
		return fmt.Errorf("exporting, after %d records: %w", count, err)
	}
	_ = bar.Finish()
	if err := out.Flush(); err != nil {
		return err
	}
	cmd.note("%d records", count)
	if collections > 0 {
		cmd.note("%d collections of Redis clients are left out; ringraft snapshot save has them, too", collections)
	}
	return nil
}

// mediaTypes returns what is kept of the media types of a page.
func mediaTypes(ctx context.Context, cl *client.Client, page []client.Entry) ([]client.Result, error) {
	keys := make([]string, len(page))
	for i, e := range page {
		keys[i] = string(op.MediaKey([]byte(e.Key)))
	}
	types, err := cl.GetMany(ctx, keys)
	if !errors.Is(err, op.ErrForbidden) {
		return types, err
	}
	var pairs []string // a user who may not read all keys must name the key, too
	for i, e := range page {
		pairs = append(pairs, e.Key, keys[i])
	}
	both, err := cl.GetMany(ctx, pairs)
	for i := range len(both) / 2 {
		types[i] = both[2*i+1]
	}
	return types, err
}
