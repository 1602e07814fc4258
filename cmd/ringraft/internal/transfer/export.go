package transfer

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recovery"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

func exportCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "export",
		Usage: "print all records, for import",
		Description: `Prints a JSON object per line, in no particular order: {"key","value","ttl","media_type"}.
key_base64 and value_base64 replace key and value that are not UTF-8. ttl is missing if
the record does not expire. media_type is there if HTTP stored the value with one.

An administrator's export shows one instant. With --prefix or --read, and for
other users, the keys are scanned: those that others write meanwhile may be missing.
Protection is not exported. Nor are Ringraft's own locks, limits, queues and outboxes, and
in JSON, functions. The command names them, unless it scans.

A collection has "type" and "elements" instead of a value, and a large key has several
lines; docs/reference/migration.md has the fields.

--format rdb writes a point-in-time dump, with functions, that Redis 7 and Valkey load. With
--db, it has only that database, as its database 0.

Examples:
  ringraft export > records.jsonl
  ringraft export --format rdb > dump.rdb
  ringraft export --format rdb --db 5 > shop.rdb
  ringraft export --prefix user:`,
		Flags: console.WithClientFlags(
			&cli.StringFlag{Name: "prefix", Usage: "only keys that start with `TEXT`"},
			&cli.StringFlag{Name: "format", Usage: "`FORMAT` of the output: jsonl or rdb", Value: console.FormatJSON},
			&cli.IntFlag{Name: "db", Usage: "only the Redis database `N`; needs --format rdb", DefaultText: "all"},
			&cli.StringFlag{Name: "for", Usage: "`SERVER` that loads the dump: redis7.0, redis7.4, redis8.8 or valkey9. The command says if that matters", Value: "redis7.4"},
			console.ReadFlag(), console.TokenFlag(),
		),
		Action: con.Action(0, 0, export),
	}
}

func export(ctx context.Context, cmd *console.Invocation, _ []string) error {
	format := strings.ToLower(cmd.CLI.String("format"))
	dialect, known := map[string]rdb.Dialect{"redis7.0": rdb.Plain, "redis7.4": rdb.Redis, "redis8.8": rdb.Redis88, "valkey9": rdb.Valkey}[cmd.CLI.String("for")]
	db := optionalDatabase(cmd, "db")
	switch {
	case format != "rdb" && format != "json" && format != "jsonl":
		return console.Usagef("--format is %q; it must be jsonl or rdb", format)
	case !known:
		return console.Usagef("--for is %q; it must be redis7.0, redis7.4, redis8.8 or valkey9", cmd.CLI.String("for"))
	case format != "rdb" && db != nil:
		return console.Usagef("--db needs --format rdb")
	case format == "rdb" && cmd.OutTerminal:
		return console.Usagef("a dump is not text; add > dump.rdb")
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	if format == "rdb" {
		return exportDump(ctx, cmd, dialect, db)
	}
	return exportJSON(ctx, cmd)
}

func exportDump(ctx context.Context, cmd *console.Invocation, dialect rdb.Dialect, db *int) error {
	saved, err := recovery.BeginCopies(ctx, cmd)
	if err != nil {
		return fmt.Errorf("exporting: %w", err)
	}
	bar := cmd.NewProgress(-1, "exporting", true)
	export := backup.Export{Client: cmd.Client, Saved: saved, Prefix: cmd.CLI.String("prefix"), DB: db}
	found, err := export.WriteDump(ctx, rdb.NewWriter(io.MultiWriter(cmd.Stdout, bar), dialect))
	if _ = bar.Finish(); err != nil {
		return err
	}
	cmd.Note("%d keys", found.Keys)
	if db != nil && found.Libraries.Count > 0 {
		cmd.Note("the dump has the %d function libraries that all databases share: %v", found.Libraries.Count, found.Libraries)
	}
	if found.Expiring.Count > 0 && dialect == rdb.Redis {
		cmd.Note("%d hashes have fields that expire, so the dump needs Redis 7.4; see --for", found.Expiring.Count)
	}
	if found.Expiring.Count > 0 && dialect == rdb.Plain {
		cmd.Note("the fields of %d hashes lost their expiry times, which Redis 7.0 does not support: %v", found.Expiring.Count, found.Expiring)
	}
	if found.Disputed.Count > 0 && !cmd.CLI.IsSet("for") {
		cmd.Note("%d streams have a field whose length Redis 8.8 and Valkey 9 encode differently; for them, export again with --for: %v",
			found.Disputed.Count, found.Disputed)
	}
	noteNative(cmd, found)
	return nil
}

// optionalDatabase returns the database that a flag names, or nil.
func optionalDatabase(cmd *console.Invocation, flag string) *int {
	if !cmd.CLI.IsSet(flag) {
		return nil
	}
	return new(cmd.Int(flag, 0, database.Count-1))
}

func noteNative(cmd *console.Invocation, found backup.Exported) {
	if note := found.NativeNote(); note != "" {
		cmd.Note("%s", note)
	}
}
