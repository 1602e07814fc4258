package transfer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/internal/migrate"
)

const urlHelp = `URL is redis://[USER:PASSWORD@]HOST[:PORT], or rediss://… for TLS. The password may also
come from $REDISCLI_AUTH.`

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
			{
				Name: "check", Usage: "check compatibility and estimate memory", ArgsUsage: "URL",
				Description: `Reads the server's statistics, settings, functions and keys. It changes nothing, and needs a
cluster only with --cluster. Exit code 4: something would not work.
` + urlHelp + `

Examples:
  ringraft migrate check redis://old:6379 --cluster
  ringraft migrate check redis://old:6379 --sample 100000`,
				Flags: withMigrateFlags(
					&cli.IntFlag{Name: "sample", Usage: "`NUMBER` of keys to read", DefaultText: "all"},
					&cli.BoolFlag{Name: "cluster", Usage: "also check the memory, rules and settings of the cluster"},
				),
				Action: con.Action(1, 1, migrateCheck),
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
					&cli.BoolFlag{Name: "replace", Usage: "delete all keys and functions of the cluster, and start over"},
					&cli.BoolFlag{Name: "scan", Usage: "use SCAN, DUMP and notifications, even if PSYNC is allowed"},
					&cli.StringFlag{Name: "psync", Usage: "`NAME` of the command PSYNC, if the provider has renamed it", Value: "PSYNC"},
				),
				Action: con.Action(1, 1, migrateFollow),
			},
			{
				Name: "verify", Usage: "compare all keys, values and expiry times", ArgsUsage: "URL",
				Description: `Prints each difference. Writes may continue while follow or back runs. A key that changes all
the time cannot be compared, and is listed too. Exit code 4: there are differences.
` + urlHelp + `

Examples:
  ringraft migrate verify redis://old:6379`,
				Flags: withMigrateFlags(), Action: con.Action(1, 1, migrateVerify),
			},
			{
				Name: "finish", Usage: "complete the migration",
				Description: `Stop the clients of Redis first. The command waits for the last writes, ends follow, and lets
keys expire. Then clients can use the cluster.

Examples:
  ringraft migrate finish`,
				Flags:  console.WithClientFlags(respFlag(), &cli.BoolFlag{Name: "force", Usage: "take the data as it is, for example if Redis is lost"}),
				Action: con.Action(0, 0, migrateFinish),
			},
			{
				Name: "back", Usage: "keep a Redis up to date from the cluster", ArgsUsage: "URL",
				Description: `Copies all keys, and then each key that changes. To return to Redis, stop the cluster's
clients, and press Ctrl-C: the command copies the last changes, and ends with exit code 0.
` + urlHelp + `

Examples:
  ringraft migrate back redis://old:6379 --replace`,
				Flags: withMigrateFlags(
					&cli.BoolFlag{Name: "replace", Usage: "overwrite the keys of Redis, and delete those that the cluster lacks"},
					&cli.StringFlag{Name: "confirm", Usage: "the cluster's `ID`, to skip the prompt before most keys of Redis are deleted"},
				),
				Action: con.Action(1, 1, migrateBack),
			},
		},
	}
}

func migrateCheck(ctx context.Context, cmd *console.Invocation, args []string) error {
	source, keys := redisServer(cmd, args[0]), cmd.Int("sample", 0, 1<<30)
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
	r, err := migrate.Check(ctx, source, int64(keys), target)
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
	if err := cmd.Show(r, append(lines, fmt.Sprintf("%d problems", len(r.Problems)))...); err != nil || len(r.Problems) == 0 {
		return err
	}
	return console.ExitStatus(console.ExitCondition)
}

func migrateFollow(ctx context.Context, cmd *console.Invocation, args []string) error {
	follow := migrate.Follow{
		From: redisServer(cmd, args[0]), Replace: cmd.CLI.Bool("replace"), Scan: cmd.CLI.Bool("scan"), PSYNC: cmd.CLI.String("psync"), Report: statusPrinter(cmd),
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
	cmd.Note("the cluster has all data of %s", follow.From.Address)
	return nil
}

// statusPrinter prints a status if it has changed: in text, at most every two seconds within a phase.
func statusPrinter(cmd *console.Invocation) func(migrate.Status) {
	var last migrate.Status
	var printed time.Time
	return func(s migrate.Status) {
		if s == last || !cmd.JSON && s.Phase == last.Phase && time.Since(printed) < 2*time.Second {
			return
		}
		text := fmt.Sprintf("%s: %d keys copied", s.Phase, s.Keys)
		if s.Commands > 0 {
			text += fmt.Sprintf(", %d commands replayed", s.Commands)
		}
		switch {
		case s.Phase == "copying":
		case s.Doubt != "":
			text += ", but the source may lack writes: " + s.Doubt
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

func migrateVerify(ctx context.Context, cmd *console.Invocation, args []string) error {
	source := redisServer(cmd, args[0])
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	bar := cmd.NewProgress(-1, "comparing", false)
	v, err := migrate.Verify(ctx, cluster, source, func(f migrate.Finding) {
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

func migrateBack(ctx context.Context, cmd *console.Invocation, args []string) error {
	back := migrate.Back{To: redisServer(cmd, args[0]), Replace: cmd.CLI.Bool("replace"), Report: statusPrinter(cmd)}
	back.Confirm = func(cluster string) error { return cmd.Confirm(ctx, cluster) }
	cluster, err := migrationCluster(ctx, cmd)
	if err == nil {
		err = back.Run(ctx, cluster)
	}
	if err == nil {
		cmd.Note("%s has all writes up to the interrupt", back.To.Address)
	}
	return err
}

func redisTLSFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "redis-cacert", Usage: "`FILE` with the CA of the Redis server", DefaultText: "the system's CAs"},
		&cli.StringFlag{Name: "redis-cert", Usage: "`FILE` with a client certificate for Redis"},
		&cli.StringFlag{Name: "redis-key", Usage: "`FILE` with its private key"},
		&cli.StringFlag{Name: "redis-sni", Usage: "`NAME` in the certificate of the Redis server", DefaultText: "the host of the URL"},
		&cli.BoolFlag{Name: "redis-insecure", Usage: "do not verify the certificate of the Redis server"},
	}
}

func respFlag() cli.Flag {
	return &cli.StringFlag{Name: "resp", Usage: "`HOST:PORT` at which the cluster serves Redis clients", DefaultText: "what the nodes advertise"}
}

func withMigrateFlags(own ...cli.Flag) []cli.Flag {
	return console.WithClientFlags(append(append(own, redisTLSFlags()...), respFlag())...)
}

// redisServer returns the server that a URL and the flags name.
func redisServer(cmd *console.Invocation, url string) migrate.Server {
	s, err := migrate.ParseURL(url)
	if s.Password == "" {
		s.Password, _ = cmd.LookupEnv("REDISCLI_AUTH")
	}
	if s.Password == "" { // redis-cli takes a single word before @ as the password
		s.User, s.Password = "", s.User
	}
	if err == nil {
		err = addRedisCerts(s.TLS, cmd.CLI.String("redis-cacert"), cmd.CLI.String("redis-cert"), cmd.CLI.String("redis-key"))
	}
	if err == nil {
		err = setRedisVerification(s.TLS, cmd.CLI.String("redis-sni"), cmd.CLI.Bool("redis-insecure"))
	}
	if err != nil {
		cmd.Reject(console.Usagef("%w", err))
	}
	return s
}

func setRedisVerification(to *tls.Config, name string, insecure bool) error {
	if name == "" && !insecure {
		return nil
	}
	if to == nil {
		return errors.New("--redis-sni and --redis-insecure need a URL that begins with rediss://")
	}
	to.ServerName = name
	to.InsecureSkipVerify = insecure
	return nil
}

func addRedisCerts(to *tls.Config, authority, cert, key string) error {
	if to == nil && authority+cert+key != "" {
		return errors.New("certificates need a URL that begins with rediss://")
	}
	if authority != "" {
		text, err := os.ReadFile(authority)
		if to.RootCAs = x509.NewCertPool(); err != nil || !to.RootCAs.AppendCertsFromPEM(bytes.TrimPrefix(text, []byte("\uFEFF"))) {
			return fmt.Errorf("--redis-cacert: %w", cmp.Or(err, errors.New("the file has no certificate in PEM")))
		}
	}
	if cert+key == "" {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(cert, cmp.Or(key, cert))
	to.Certificates = []tls.Certificate{pair}
	return console.Wrapf(err, "--redis-cert and --redis-key")
}

// migrationCluster connects, with the same login at the native port and at that for Redis clients.
func migrationCluster(ctx context.Context, cmd *console.Invocation) (*migrate.Cluster, error) {
	if err := cmd.Connect(); err != nil {
		return nil, err
	}
	login := migrate.Server{Address: cmd.CLI.String("resp"), User: cmd.CLI.String("user"), TLS: cmd.TLS()}
	if login.User != "" {
		login.Password, _ = cmd.LookupEnv("RINGRAFT_SECRET")
	}
	return migrate.OpenCluster(ctx, cmd.Client, login, func(text string) { cmd.Note("%s", text) })
}
