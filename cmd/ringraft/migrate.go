package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/transport/resp"
)

const urlHelp = `URL is redis://[USER:PASSWORD@]HOST[:PORT], or rediss://… for TLS. The password may also
come from $REDISCLI_AUTH.`

func migrateCommand(con *console) *cli.Command {
	return &cli.Command{
		Name:  "migrate",
		Usage: "move from a running Redis or Valkey, and back",
		Description: urlHelp + ` docs/migrate.md has the steps.

Examples:
  ringraft migrate check redis://old:6379
  ringraft migrate follow redis://old:6379
  ringraft migrate finish`,
		Subcommands: []*cli.Command{
			{
				Name: "check", Usage: "check compatibility and estimate memory", ArgsUsage: "URL",
				Description: `Reads the server's statistics, settings and a sample of its keys. It changes nothing, and
needs no cluster. Exit code 4: something would not work.
` + urlHelp + `

Examples:
  ringraft migrate check redis://old:6379 --sample 100000`,
				Flags:  append(redisTLSFlags(), &cli.IntFlag{Name: "sample", Usage: "`NUMBER` of keys to read", Value: 10_000}, outputFlag("text")),
				Action: con.command(1, 1, migrateCheck),
			},
			{
				Name: "follow", Usage: "replicate a running Redis into the cluster", ArgsUsage: "URL",
				Description: `Runs as a replica of the server, and prints its lag, until ringraft migrate finish ends it.
After an interruption, the same command resumes. Until the end, keys do not expire in the
cluster, and nobody else may write there. $TMPDIR needs room for the server's dump.
` + urlHelp + `

Examples:
  ringraft migrate follow redis://old:6379`,
				Flags: withMigrateFlags(
					&cli.BoolFlag{Name: "replace", Usage: "delete all keys and functions of the cluster, and begin again"},
					&cli.BoolFlag{Name: "scan", Usage: "use SCAN, DUMP and notifications, even if PSYNC is allowed"},
					&cli.StringFlag{Name: "psync", Usage: "`NAME` of the command PSYNC, if the provider has renamed it", Value: "PSYNC"},
				),
				Action: con.command(1, 1, migrateFollow),
			},
			{
				Name: "verify", Usage: "compare all keys, values and deadlines", ArgsUsage: "URL",
				Description: `Prints each difference. Writes may continue while follow or back runs. A key that changes all
the time cannot be compared, and is named, too. Exit code 4: there are differences.
` + urlHelp + `

Examples:
  ringraft migrate verify redis://old:6379`,
				Flags: withMigrateFlags(), Action: con.command(1, 1, migrateVerify),
			},
			{
				Name: "finish", Usage: "complete the migration",
				Description: `Stop the clients of Redis first. The command waits for the last writes, ends follow, and lets
keys expire. Then clients can use the cluster.

Examples:
  ringraft migrate finish`,
				Flags:  withClientFlags(respFlag(), &cli.BoolFlag{Name: "force", Usage: "take the data as it is, for example if Redis is lost"}),
				Action: con.command(0, 0, migrateFinish),
			},
			{
				Name: "back", Usage: "keep a Redis up to date from the cluster", ArgsUsage: "URL",
				Description: `Copies all keys, and then each key that changes. To return to Redis, stop the cluster's
clients, and press Ctrl-C: the command copies the last changes, and ends with exit code 0.
` + urlHelp + `

Examples:
  ringraft migrate back redis://old:6379 --replace`,
				Flags:  withMigrateFlags(&cli.BoolFlag{Name: "replace", Usage: "overwrite the keys of Redis, and delete those that the cluster lacks"}),
				Action: con.command(1, 1, migrateBack),
			},
		},
	}
}

func migrateCheck(ctx context.Context, cmd *command, args []string) error {
	source, keys := redisServer(cmd, args[0]), cmd.number("sample", 1, 1<<30)
	if cmd.mistake != nil {
		return cmd.mistake
	}
	r, err := migrate.Check(ctx, source, int64(keys), resp.Commands())
	if err != nil {
		return err
	}
	lines := []any{fmt.Sprintf("%s has %d keys", r.Server, r.Keys)}
	for _, kind := range slices.Sorted(maps.Keys(r.Sampled)) {
		lines = append(lines, fmt.Sprintf("sampled: %d of type %s", r.Sampled[kind], kind))
	}
	size := r.Bytes>>20 + 1
	lines = append(lines, fmt.Sprintf("memory: about %d MiB of data on each of three nodes; give them --maxmemory %dmb or more", size, max(size*3/2, 64)))
	for _, note := range r.Notes {
		lines = append(lines, "note: "+note)
	}
	for _, problem := range r.Problems {
		lines = append(lines, "problem: "+problem)
	}
	if err := cmd.show(r, append(lines, fmt.Sprintf("%d problems", len(r.Problems)))...); err != nil || len(r.Problems) == 0 {
		return err
	}
	return verdict(exitCondition)
}

func migrateFollow(ctx context.Context, cmd *command, args []string) error {
	follow := migrate.Follow{
		From: redisServer(cmd, args[0]), Replace: cmd.c.Bool("replace"), Scan: cmd.c.Bool("scan"), PSYNC: cmd.c.String("psync"), Report: statusPrinter(cmd),
	}
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	if err := follow.Run(ctx, cluster); err != nil && ctx.Err() != nil {
		return errors.New("interrupted; run the command again, without --replace, to resume. Keys do not expire in the cluster until ringraft migrate finish")
	} else if err != nil {
		return err
	}
	cmd.note("the cluster has all data of %s", follow.From.Address)
	return nil
}

// statusPrinter prints a status if it has changed: in text, at most every two seconds within a phase.
func statusPrinter(cmd *command) func(migrate.Status) {
	var last migrate.Status
	var printed time.Time
	return func(s migrate.Status) {
		if s == last || !cmd.inJSON && s.Phase == last.Phase && time.Since(printed) < 2*time.Second {
			return
		}
		text := fmt.Sprintf("%s: %d keys copied", s.Phase, s.Keys)
		if s.Commands > 0 {
			text += fmt.Sprintf(", %d commands replayed", s.Commands)
		}
		switch {
		case s.Phase == "copying":
		case s.LagBytes > 0:
			text += fmt.Sprintf(", lag %d bytes", s.LagBytes)
		case s.LagKeys > 0:
			text += fmt.Sprintf(", lag %d keys", s.LagKeys)
		default:
			text += ", no lag"
		}
		last, printed = s, time.Now()
		_ = cmd.show(s, text) // the copy goes on even if nobody reads
	}
}

func migrateVerify(ctx context.Context, cmd *command, args []string) error {
	source := redisServer(cmd, args[0])
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	bar := cmd.newProgress(-1, "comparing", false)
	v, err := migrate.Verify(ctx, cluster, source, func(f migrate.Finding) {
		what := f.Key.String()
		if f.Key.DB < 0 {
			what = quoted(f.Key.Name)
		}
		_ = bar.Clear()
		_ = cmd.show(struct { // the last line fails, too
			DB int `json:"db"`
			document.KeyField
			Busy       bool   `json:"busy"`
			Difference string `json:"difference"`
		}{f.Key.DB, newKey(f.Key.Name), f.Busy, f.How}, what+": "+f.How)
	}, func(keys int) { _ = bar.Add(keys) })
	if _ = bar.Finish(); err == nil {
		err = cmd.show(v, fmt.Sprintf("%d keys, %d differences, %d not compared", v.Keys, v.Differences, v.Busy))
	}
	if err == nil && v.Differences > 0 {
		return verdict(exitCondition)
	}
	return err
}

func migrateFinish(ctx context.Context, cmd *command, _ []string) error {
	cluster, err := migrationCluster(ctx, cmd)
	if err == nil {
		err = migrate.Finish(ctx, cluster, cmd.c.Bool("force"))
	}
	if err != nil {
		return err
	}
	return cmd.show(migrate.Status{Phase: "finished"}, "finished: clients can use the cluster")
}

func migrateBack(ctx context.Context, cmd *command, args []string) error {
	back := migrate.Back{To: redisServer(cmd, args[0]), Replace: cmd.c.Bool("replace"), Report: statusPrinter(cmd)}
	cluster, err := migrationCluster(ctx, cmd)
	if err == nil {
		err = back.Run(ctx, cluster)
	}
	if err == nil {
		cmd.note("%s has all writes up to the interrupt", back.To.Address)
	}
	return err
}
