package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/server/transfer"
)

const urlHelp = `URL is redis://[USER:PASSWORD@]HOST[:PORT], or rediss://… for TLS. The password may also
come from $REDISCLI_AUTH. DB=URL pairs database DB of the cluster with database 0 of Redis,
and DB=URL/N with database N. Its password may come from $REDISCLI_AUTH_DB, such as
$REDISCLI_AUTH_1.`

func migrateCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "migrate",
		Usage: "move from a running Redis or Valkey, and back",
		Description: urlHelp + ` docs/migrate.md has the steps.

Examples:
  ringraft migrate check redis://old:6379
  ringraft migrate follow redis://old:6379
  ringraft migrate finish`,
		Subcommands: []*cli.Command{
			migrateCheckCommand(con),
			migrateFollowCommand(con),
			migrateStatusCommand(con),
			migrateVerifyCommand(con),
			migrateFinishCommand(con),
			migrateAbortCommand(con),
			migrateBackCommand(con),
		},
	}
}

func migrateCheckCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "check compatibility and estimate memory", ArgsUsage: sourcesUsage,
		Description: `Reads the server's statistics, settings, functions and keys. It changes nothing, and needs a
cluster only with --cluster. Exit code 4: something would not work.
` + urlHelp + `

Examples:
  ringraft migrate check redis://old:6379 --cluster
  ringraft migrate check redis://old:6379 --sample 100000`,
		Flags: withMigrateFlags(
			&cli.IntFlag{Name: "sample", Usage: "`NUMBER` of keys to read of each server", DefaultText: "all"},
			&cli.BoolFlag{Name: "cluster", Usage: "also check the memory, rules and settings of the cluster"},
		),
		Action: con.Action(1, maxSources, migrateCheck),
	}
}

func migrateCheck(ctx context.Context, cmd *console.Invocation, args []string) error {
	sources := redisSources(cmd, args)
	keys := cmd.Int("sample", 0, 1<<30)
	if cmd.UsageErr != nil {
		return cmd.UsageErr
	}
	var target *migrate.Cluster
	if cmd.CLI.Bool("cluster") {
		var err error
		if target, err = migrationCluster(ctx, cmd); err != nil {
			return err
		}
	}
	r, err := migrate.Check(ctx, sources, int64(keys), target)
	if err != nil {
		return err
	}
	lines := []any{fmt.Sprintf("%s has %d keys", r.Server, r.Keys)}
	if len(r.Sources) > 0 {
		lines = []any{fmt.Sprintf("%d servers have %d keys", len(r.Sources), r.Keys)}
	}
	for _, s := range r.Sources {
		lines = append(lines, fmt.Sprintf("%s: %s has %d keys", s.Source, s.Server, s.Keys))
	}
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
	if err := cmd.Show(r, append(lines, fmt.Sprintf("%d problems", len(r.Problems)))...); err != nil || len(r.Problems) == 0 {
		return err
	}
	return console.ExitStatus(console.ExitCondition)
}

func migrateFollowCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "follow", Usage: "replicate a running Redis into the cluster", ArgsUsage: sourcesUsage,
		Description: `Runs as a replica of the server, and prints its lag, until ringraft migrate finish ends it.
After an interruption, the same command resumes. Until the end, keys do not expire in the
cluster, and nobody else may write there. $TMPDIR needs room for the server's dump.
Several servers each need their own database. For a Redis Cluster, name any one node.
` + urlHelp + `

Examples:
  ringraft migrate follow redis://old:6379
  ringraft migrate follow 0=redis://cache:6379 1=redis://jobs:6379`,
		Flags: withMigrateFlags(
			&cli.BoolFlag{Name: "replace", Usage: "delete all keys and functions of the cluster, and start over"},
			&cli.BoolFlag{Name: "scan", Usage: "use SCAN, DUMP and notifications, even if PSYNC is allowed"},
			&cli.StringFlag{Name: "psync", Usage: "`NAME` of the command PSYNC, if the provider has renamed it", Value: "PSYNC"},
			console.EvictedKeysFlag(),
		),
		Action: con.Action(1, maxSources, migrateFollow),
	}
}

func migrateFollow(ctx context.Context, cmd *console.Invocation, args []string) error {
	sources := redisSources(cmd, args)
	follow := migrate.Follow{
		From: sources, Replace: cmd.CLI.Bool("replace"), Scan: cmd.CLI.Bool("scan"), PSYNC: cmd.CLI.String("psync"), Report: statusPrinter(cmd),
	}
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	err = cmd.WithEvictedKeys(func(evicted *transfer.KeyFile) error {
		cluster.ListEvictionsIn(evicted)
		err := follow.Run(ctx, cluster)
		if errors.As(err, new(*transfer.Evicted)) {
			cmd.ShowEvicted(cluster.EvictedBeforeFailure(ctx))
		}
		return err
	})
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted; run the command again, without --replace, to resume. Keys do not expire in the cluster until ringraft migrate finish")
	} else if err != nil {
		return err
	}
	cmd.Note("the cluster has all data of %s", sources)
	return nil
}

// statusPrinter prints a status if it has changed: in text, at most every two seconds within a phase.
func statusPrinter(cmd *console.Invocation) func(migrate.Status) {
	var last migrate.Status
	var printed time.Time
	return func(s migrate.Status) {
		if reflect.DeepEqual(s, last) || !cmd.JSON && s.Phase == last.Phase && time.Since(printed) < 2*time.Second {
			return
		}
		text := fmt.Sprintf("%s: %d keys copied", s.Phase, s.Keys)
		if len(s.Sources) > 0 {
			text += fmt.Sprintf(" from %d servers", len(s.Sources))
		}
		if s.Commands > 0 {
			text += fmt.Sprintf(", %d commands replayed", s.Commands)
		}
		switch {
		case s.Phase == "copying":
		case s.Doubt != "":
			text += ", but the source may lack writes: " + s.Doubt
		case s.Conflict != "":
			text += ", but " + s.Conflict
		case s.LagBytes > 0:
			text += fmt.Sprintf(", lag %d bytes", s.LagBytes)
		case s.LagKeys > 0:
			text += fmt.Sprintf(", lag %d keys", s.LagKeys)
		default:
			text += ", no lag"
		}
		last, printed = s, time.Now()
		_ = cmd.Show(s, text) // the copy goes on even if nobody reads
	}
}

func migrateStatusCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "status", Usage: "show how far the migration has come",
		Description: `Prints the stored phase, offset and lag of each source, and whether follow is running.

Examples:
  ringraft migrate status`,
		Flags: withRespFlags(), Action: con.Action(0, 0, migrateStatus),
	}
}

func migrateStatus(ctx context.Context, cmd *console.Invocation, _ []string) error {
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	o, err := migrate.Describe(ctx, cluster)
	if err != nil {
		return err
	}
	var lines []any
	for _, s := range o.Sources {
		lines = append(lines, describeShard(s))
	}
	if o.Problem != "" {
		lines = append(lines, "problem: "+o.Problem)
	}
	summary := o.Phase + ": follow is running"
	if !o.Running {
		summary = o.Phase + ": no process is storing progress, so these figures may be old"
	}
	return cmd.Show(o, append(lines, summary)...)
}

func describeShard(s migrate.ShardOverview) string {
	text := s.Source
	if s.Slots != "" {
		text += ", slots " + s.Slots
	}
	for _, from := range slices.Sorted(maps.Keys(s.Databases)) {
		text += fmt.Sprintf(", database %d into %d", from, s.Databases[from])
	}
	text += fmt.Sprintf(": %s, offset %d, lag %d bytes", s.Phase, s.Offset, s.LagBytes)
	if s.Busy {
		text += ", gets writes"
	}
	return text
}

func migrateVerifyCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "verify", Usage: "compare all keys, values and expiry times", ArgsUsage: sourcesUsage,
		Description: `Prints each difference. Writes may continue while follow or back runs. A key that changes all
the time cannot be compared, and is listed too. Exit code 4: there are differences.
` + urlHelp + `

Examples:
  ringraft migrate verify redis://old:6379`,
		Flags: withMigrateFlags(), Action: con.Action(1, maxSources, migrateVerify),
	}
}

func migrateVerify(ctx context.Context, cmd *console.Invocation, args []string) error {
	sources := redisSources(cmd, args)
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	bar := cmd.NewProgress(-1, "comparing", false)
	v, err := migrate.Verify(ctx, cluster, sources, func(f migrate.Finding) {
		what := f.Key.String()
		if f.Key.DB < 0 {
			what = console.Quoted(f.Key.Name)
		}
		_ = bar.Clear()
		_ = cmd.Show(struct { // the last line fails, too
			DB int `json:"db"`
			document.KeyField
			Busy       bool   `json:"busy"`
			Difference string `json:"difference"`
		}{f.Key.DB, console.NewKey(f.Key.Name), f.Busy, f.How}, what+": "+f.How)
	}, func(keys int) { _ = bar.Add(keys) })
	if _ = bar.Finish(); err == nil {
		err = cmd.Show(v, fmt.Sprintf("%d keys, %d differences, %d not compared", v.Keys, v.Differences, v.Busy))
	}
	if err == nil && v.Differences > 0 {
		return console.ExitStatus(console.ExitCondition)
	}
	return err
}

func migrateFinishCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "finish", Usage: "complete the migration",
		Description: `Stop the clients of Redis first. The command waits for the last writes, ends follow, and lets
keys expire. Then clients can use the cluster.

Examples:
  ringraft migrate finish`,
		Flags:  withRespFlags(&cli.BoolFlag{Name: "force", Usage: "take the data as it is, for example if Redis is lost"}),
		Action: con.Action(0, 0, migrateFinish),
	}
}

func migrateFinish(ctx context.Context, cmd *console.Invocation, _ []string) error {
	cluster, err := migrationCluster(ctx, cmd)
	if err == nil {
		err = migrate.Finish(ctx, cluster, cmd.CLI.Bool("force"))
	}
	if err != nil {
		return err
	}
	return cmd.Show(migrate.Status{Phase: "finished"}, "finished: clients can use the cluster")
}

func migrateAbortCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "abort", Usage: "end an unfinished migration, and delete its copy",
		Description: `Ends follow, and deletes all keys and functions of the cluster. Redis stays as it is.

Examples:
  ringraft migrate abort`,
		Flags:  withRespFlags(&cli.StringFlag{Name: "confirm", Usage: "the cluster's `ID`, to skip the prompt"}),
		Action: con.Action(0, 0, migrateAbort),
	}
}

func migrateAbort(ctx context.Context, cmd *console.Invocation, _ []string) error {
	cluster, err := migrationCluster(ctx, cmd)
	if err == nil {
		err = migrate.Abort(ctx, cluster, func(id string) error { return cmd.Confirm(ctx, id) })
	}
	if err != nil {
		return err
	}
	return cmd.Show(migrate.Status{Phase: "aborted"}, "aborted: the cluster is empty")
}

func migrateBackCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "back", Usage: "keep a Redis up to date from the cluster", ArgsUsage: sourcesUsage,
		Description: `Copies all keys, and then each key that changes. To return to Redis, stop the cluster's
clients, and press Ctrl-C: the command copies the last changes, and ends with exit code 0.
It writes to one standalone Redis. For several, run it once for each, with DB=URL.
` + urlHelp + `

Examples:
  ringraft migrate back redis://old:6379 --replace`,
		Flags: withMigrateFlags(
			&cli.BoolFlag{Name: "replace", Usage: "overwrite the keys of Redis, and delete those that the cluster lacks"},
			&cli.StringFlag{Name: "confirm", Usage: "the cluster's `ID`, to skip the prompt before most keys of Redis are deleted"},
		),
		Action: con.Action(1, maxSources, migrateBack),
	}
}

func migrateBack(ctx context.Context, cmd *console.Invocation, args []string) error {
	sources := redisSources(cmd, args)
	if len(sources) > 1 {
		cmd.Reject(console.Usagef("back writes to one Redis; run it once for each, with its DB=URL"))
	}
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	back := migrate.Back{To: sources[0], Replace: cmd.CLI.Bool("replace"), Report: statusPrinter(cmd)}
	back.Confirm = func(cluster string) error { return cmd.Confirm(ctx, cluster) }
	err = back.Run(ctx, cluster)
	if err == nil {
		cmd.Note("%s has all writes up to the interrupt", back.To.Address)
	}
	return err
}

// respFlags say how to reach the cluster's port for Redis clients.
func respFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "resp", Usage: "`HOST:PORT` at which the cluster serves Redis clients", DefaultText: "what the nodes advertise"},
		console.RedisTLSFlag(), console.RedisCAFlag(),
	}
}

// withRespFlags returns the flags of a command that uses both ports of the cluster.
func withRespFlags(own ...cli.Flag) []cli.Flag {
	return console.WithClientFlags(append(own, respFlags()...)...)
}

func withMigrateFlags(own ...cli.Flag) []cli.Flag {
	return withRespFlags(append(own, redisTLSFlags()...)...)
}

// migrationCluster connects, with the same login at the native port and at that for Redis clients.
func migrationCluster(ctx context.Context, cmd *console.Invocation) (*migrate.Cluster, error) {
	if err := cmd.Connect(); err != nil {
		return nil, err
	}
	return openRedisPort(ctx, cmd)
}

// openRedisPort is migrationCluster for a command that has connected.
func openRedisPort(ctx context.Context, cmd *console.Invocation) (*migrate.Cluster, error) {
	login := migrate.Server{Address: cmd.CLI.String("resp"), User: cmd.CLI.String("user"), TLS: cmd.RedisTLS()}
	if cmd.UsageErr != nil {
		return nil, cmd.UsageErr
	}
	if login.User != "" {
		login.Password, _ = cmd.LookupEnv("RINGRAFT_SECRET")
	}
	var noting sync.Mutex // each source has its own goroutine
	return migrate.OpenCluster(ctx, cmd.Client, login, func(text string) {
		noting.Lock()
		defer noting.Unlock()
		cmd.Note("%s", text)
	})
}
